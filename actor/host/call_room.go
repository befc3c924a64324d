package host

import (
	"time"

	"github.com/ringfence/ringfence/ring/util/memory"
)

const (
	// leastCallRoom fits the largest call, and two objects of the node that pass it on.
	leastCallRoom = 96 << 20
	// leastBulkRoom fits the pieces that one upload has in flight.
	leastBulkRoom = 20 << 20
	smallCall     = 4 << 10
	// writeCost is how many times its size a call may take until its write is replicated.
	writeCost = 6
	// overloadTime is how long a node counts as overloaded after it has refused a call's bytes.
	overloadTime = 10 * time.Second
)

// spareMemory returns the memory for calls beyond callRoom. An overloaded node has none. Otherwise
// it would fill each gap with more writes, which its followers cannot refuse and may not survive.
func (h *Host) spareMemory() int64 {
	if int64(h.clock()) < h.overloadEnd.Load() {
		return 0
	}
	return h.opts.Memory.Spare()
}

// admitsCall reports whether the unanswered calls may have total bytes, including a new call of
// this size. spare measures the unused memory.
//
// Calls may exceed callRoom while the spare memory would suffice to write the excess. Otherwise a
// half-empty node would refuse calls that only wait. The measurement alone is no bound, because a
// burst of calls is admitted before its writes take any memory.
func (o *Options) admitsCall(total int64, size int, isAwaited bool, spare func() int64) bool {
	excess := total - o.callRoom(size, isAwaited)
	return excess <= 0 || total <= o.MaxBytes && excess*writeCost <= spare()
}

// callRoom returns how many bytes the unanswered calls may have, with a new one of this size, even
// if no memory is spare.
//
// A write takes several times the size of its call until it is replicated. So on a small node, new
// large calls stop early. Their own size does not count for that, or the largest would starve. The
// remaining room is for small calls, and for those that a running call awaits.
func (o *Options) callRoom(size int, isAwaited bool) int64 {
	if o.Memory == (memory.Limits{}) || !o.Memory.IsSmall() {
		return o.MaxBytes
	}

	room := o.Memory.Pool(o.MaxBytes, leastCallRoom)
	if size <= smallCall || isAwaited {
		return room
	}
	return min(room, o.Memory.Pool(o.MaxBytes/2, leastBulkRoom)+int64(size))
}
