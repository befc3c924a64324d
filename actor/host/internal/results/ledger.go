package results

import (
	"github.com/ringfence/ringfence/ring/util/memory"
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

// Account names the calls whose results are limited together.
type Account struct {
	Caller any // any comparable value that names a connection
	// Pieces is set for calls that continue a response. They free memory, so they must not wait for
	// the new responses of their caller, which may be waiting for that memory.
	Pieces bool
}

// ledger counts the bytes in a room, and decides by them.
type ledger struct {
	size, used int64
	held       map[Account]int64
}

func (l *ledger) add(a Account, n int64) {
	l.used += n
	l.charge(a, n)
}

// addUnsent counts replies that wait for their connection, and so hold back all its calls.
func (l *ledger) addUnsent(caller any, n int64) {
	l.add(Account{Caller: caller}, n)
	l.charge(Account{Caller: caller, Pieces: true}, n)
}

func (l *ledger) charge(a Account, n int64) {
	l.held[a] += n
	if l.held[a] == 0 {
		delete(l.held, a)
	}
}

// serves reports whether an account may reserve more. Without this limit, one caller that reads
// slowly would fill the room, and all others would wait for it.
func (l *ledger) serves(a Account) bool { return l.held[a] < l.size/4 }

// fits reports whether an account that is served may reserve n more bytes.
func (l *ledger) fits(a Account, n int64) bool { return a.Pieces || l.used == 0 || l.used+n <= l.size }

// keeps reports whether a result of n bytes is kept, of which reserved are already counted. Larger
// results are dropped earlier, so that a burst of them leaves room for smaller ones.
func (l *ledger) keeps(n, reserved int64) bool {
	return n <= reserved || l.used-reserved+n <= 2*l.size-min(16*n, l.size/2)
}
