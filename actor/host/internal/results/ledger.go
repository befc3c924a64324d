package results

import (
	"github.com/ringfence/ringfence/ring/memory"
	"github.com/ringfence/ringfence/transport"
)

// DefaultSize returns the size of a node's room: an eighth of its memory. A result is copied
// several times on its way, and the room may be overdrawn to twice its size.
func DefaultSize(l memory.Limits) int64 {
	const least, most = 2 * transport.MaxCallBody, 1 << 30
	if l == (memory.Limits{}) {
		return most
	}
	return min(max(min(l.Total(), l.Go)/8, least), most)
}

// ledger counts the bytes in a room, and decides by them.
type ledger struct {
	size, used int64
	byCaller   map[any]int64
}

func (l *ledger) add(caller any, n int64) {
	l.used += n
	if l.byCaller[caller] += n; l.byCaller[caller] == 0 {
		delete(l.byCaller, caller)
	}
}

// serves reports whether a caller may reserve more. Without this limit, one caller that reads slowly
// would fill the room, and all others would wait for it.
func (l *ledger) serves(caller any) bool { return l.byCaller[caller] < l.size/4 }

// fits reports whether n more bytes may be reserved.
func (l *ledger) fits(n int64) bool { return l.used == 0 || l.used+n <= l.size }

// keeps reports whether a result of n bytes is kept, of which reserved are already counted. Larger
// results are dropped earlier, so that a burst of them leaves room for smaller ones.
func (l *ledger) keeps(n, reserved int64) bool {
	return n <= reserved || l.used-reserved+n <= 2*l.size-min(16*n, l.size/2)
}
