package quarantine

// Limiter bounds how many events on probation run on a node at once. If the process dies, every one
// of them is a possible cause, so the first ones run alone. After some have ended, more run side by
// side: thousands of alarms may be due after an owner's death, and their handlers may take long.
type Limiter struct {
	running int
	ended   int  // events ended since the limiter was last idle
	alone   bool // an event runs that must have no other beside it
}

const (
	endedPerSlot = 8  // after this many events, one more may run at once
	maxRunning   = 64 // upper limit of concurrent events
)

// Room reports whether another event may begin.
func (l *Limiter) Room() bool {
	return !l.alone && l.running < min(1+l.ended/endedPerSlot, maxRunning)
}

// TryBegin lets an event begin if there is room. One that must run alone needs all of it.
func (l *Limiter) TryBegin(alone bool) bool {
	if !l.Room() || alone && l.running > 0 {
		return false
	}
	l.alone = alone
	l.Begin()
	return true
}

// IsCrowd reports whether a death proves nothing against an event that begins beside so many other
// events on probation. A few repeated calls follow every death. If they excused the next one, an
// object would take three nodes as a rule, and not two.
func IsCrowd(calls, others int) bool { return others > 0 || calls >= 8 }

// Begin notes that an event begins. An event that another one waits for begins even without Room.
func (l *Limiter) Begin() { l.running++ }

// End notes that an event has ended, or has run for so long that it no longer keeps others waiting.
// waiting says whether others wait for room.
func (l *Limiter) End(waiting bool) {
	l.running--
	l.ended++
	l.alone = l.alone && l.running > 0
	if l.running == 0 && !waiting {
		l.ended = 0
	}
}
