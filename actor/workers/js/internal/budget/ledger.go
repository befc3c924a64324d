package budget

// Kind is a use of memory.
type Kind uint8

// Isolates and Programs are resident. The other kinds but matches and cached are data in flight.
const (
	Isolates Kind = iota
	Programs
	Assets
	Bodies
	Calls
	Sockets
	matches // see roomBesideMatches
	cached  // see cacheRoom
	kinds
)

var kindNames = [kinds]string{"isolates", "programs", "assets", "bodies", "calls", "sockets",
	"matches", "cache"}

// Small is the most that an account may hold and still use the reserve.
const Small = 256 << 10

// ledger has the figures of a budget, and decides by them.
type ledger struct {
	limit              int
	used               [kinds]int
	resident, inFlight int
	sharedStacks       int // the part of used[matches] without a turn
}

func (l *ledger) add(k Kind, n int) {
	l.used[k] += n
	if k <= Programs {
		l.resident += n
	} else {
		l.inFlight += n
	}
}

// maxResident leaves a quarter to data in flight. Without it, full isolates would stop the calls
// that let their instances finish.
func (l *ledger) maxResident() int { return l.limit - l.limit/4 }

// reserve is kept for small accounts, so that ordinary requests go on beside large ones.
func (l *ledger) reserve() int { return l.limit / 16 }

// free returns how much data in flight may grow, with the reserve.
func (l *ledger) free() int { return l.limit - min(l.resident, l.maxResident()) - l.inFlight }

// admits reports whether an account that has held bytes may take n more. A large account stops
// growing when it holds as much as stays free. Otherwise one fan-out would starve all others.
func (l *ledger) admits(held, n int) bool {
	free := l.free() - n
	if held+n <= Small {
		return free >= 0
	}
	return free >= max(l.reserve(), held)
}

// spares reports whether n more bytes leave as much free as is in flight, up to a quarter.
func (l *ledger) spares(n int) bool { return l.free()-n >= min(l.inFlight, l.limit/4) }

// room returns how much resident memory may grow.
func (l *ledger) room() int { return min(l.maxResident(), l.limit-l.inFlight) - l.resident }

// roomBesideMatches is room without the stacks of regular expressions.
//
// Only other matches and WaitRoom count those. A stack is freed within its step, so an eviction
// would come too late, and a refused call or a terminated isolate would pay for another's match.
func (l *ledger) roomBesideMatches() int { return l.room() - l.used[matches] }

// admitsStack reports whether the match whose turn it is may grow its full stack from held to n
// bytes. A stack that is larger than the overdraft must also have fitted the limit so far, or a
// small node would run out of memory. Its new part is not resident yet, and often never will be.
func (l *ledger) admitsStack(held, n, overdraft int) bool {
	if n > overdraft && l.resident+l.inFlight+l.used[matches] > l.limit {
		return false
	}
	return n-held <= l.roomBesideMatches()+overdraft
}

// excess returns how much isolates should free, if waiters want so many bytes. Evicting takes time,
// so it begins while an eighth of the limit is left.
func (l *ledger) excess(wanted int) int {
	return min(l.limit/8+wanted-l.room(), l.used[Isolates])
}

// cacheRoom returns how much the Cache API may hold, if waiters want so many bytes.
//
// The cache takes only memory that nobody else uses, and no other decision counts it. So it never
// causes a refusal. It has at most the eighth at which pressure begins, and must shrink from then
// on. A small part always stays, or a few large uploads would reset all rate limits.
func (l *ledger) cacheRoom(wanted int) int {
	spare := l.limit - l.resident - l.inFlight - wanted
	return min(max(spare/2, l.limit/64), l.limit/8)
}
