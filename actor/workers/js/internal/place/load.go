package place

import "time"

// loadWindow is the time over which Load looks.
const loadWindow = 200 * time.Millisecond

// Load tells whether an isolate is kept busy. The zero value is ready.
type Load struct{ since, busy, until time.Duration }

// Add counts the time in which steps have run. It returns until when the isolate counts as loaded,
// which it does for a while after they have taken half of the time.
func (l *Load) Add(began, ended time.Duration) (until time.Duration) {
	if began-l.since > 2*loadWindow { // it was idle
		l.since, l.busy = began, 0
	}

	l.busy += ended - began
	if window := ended - l.since; window >= loadWindow {
		if l.busy >= window/2 {
			l.until = ended + 5*loadWindow
		}
		l.since, l.busy = ended, 0
	}
	return l.until
}
