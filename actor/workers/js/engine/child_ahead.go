package engine

// A round trip to a child costs as much as a short step. So Go may send several steps at once, and
// the child goes on to the next without waiting.
//
// The child still sends each step's frames before it begins the next, and Go takes them in order.
// So Go always knows which step is running. Otherwise a loop could be blamed on its neighbour, and
// would break a second isolate.

// Bounds of the steps that are ahead. Their frames must fit into the socket's buffer: while Go
// waits to write, it reads nothing, and the child may be waiting to write too.
const (
	maxAhead      = 32
	maxAheadBytes = 48 << 10
)

// Announce lets a child run a step as soon as it has finished those before, unless that would be
// too much. The caller must then call Step for each, in order and with the same owner, and nothing
// else in between.
func (vm *VM) Announce(export string, args ...any) bool {
	c := vm.child
	if c.ahead == maxAhead || len(c.out)+estimateSize(args)+estimateSize(vm.hints) > maxAheadBytes {
		return false
	}

	return nil == vm.guard(func() error {
		vm.queue(opStep, vm.listStep(export, args)...)
		c.ahead++
		return nil
	})
}

func (vm *VM) listStep(export string, args []any) []any {
	if vm.isSandbox() {
		return []any{vm.owner.Instance, vm.owner.Scope, vm.label, export, args, vm.findChildLimit()}
	}
	return []any{vm.owner.Instance, vm.owner.Scope, vm.label, export, args, vm.hints}
}

// SetHints sets what a child gets with the following steps, so that it need not ask: see
// internal/v8/child/storage.js.
func (vm *VM) SetHints(hints []any) { vm.hints = hints }

// IsUnanswered tells a Func that a child does not wait for it. Its error then reaches nobody.
func (vm *VM) IsUnanswered() bool { return vm.child != nil && vm.child.isUnanswered }

// estimateSize returns at least the bytes of a value in a frame.
func estimateSize(v any) int {
	switch v := v.(type) {
	case nil, bool, int, int64, float64:
		return 16
	case string:
		return 16 + 2*len(v)
	case []byte:
		return 16 + len(v)
	case []any:
		size := 16
		for i := 0; i < len(v) && size <= maxAheadBytes; i++ {
			size += estimateSize(v[i])
		}
		return size
	case Object:
		return estimateSize([]any(v))
	}
	return maxAheadBytes
}
