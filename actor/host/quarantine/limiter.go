package quarantine

// Limiter bounds how many events on probation run on a node at once. If the process dies, every one
// of them is a possible cause, so the first ones run alone. After some have ended, more run side by
// side: thousands of alarms may be due after an owner's death, and their handlers may take long.
type Limiter struct {
	running int
	ended   int // events ended since the limiter was last idle
}

const (
	endedPerSlot = 8  // after this many events, one more may run at once
	maxRunning   = 64 // upper limit of concurrent events
)

// Room reports whether another event may begin.
func (l *Limiter) Room() bool { return l.running < min(1+l.ended/endedPerSlot, maxRunning) }

// Begin notes that an event begins. An event that another one waits for begins even without Room.
func (l *Limiter) Begin() { l.running++ }

// End notes that an event has ended, or has run for so long that it no longer keeps others waiting.
// waiting says whether others wait for room.
func (l *Limiter) End(waiting bool) {
	l.running--
	l.ended++
	if l.running == 0 && !waiting {
		l.ended = 0
	}
}
