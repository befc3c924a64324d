package host

import "github.com/ringfence/ringfence/ring/memory"

const (
	// leastCallRoom fits the largest call, and two objects of the node that pass it on.
	leastCallRoom = 96 << 20
	// leastBulkRoom fits the pieces that one upload has in flight.
	leastBulkRoom = 20 << 20
	smallCall     = 4 << 10
)

// callRoom returns how many bytes the unanswered calls may have, with a new one of this size.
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
