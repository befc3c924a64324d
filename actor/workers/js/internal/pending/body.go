package pending

import "time"

// Body is the body of a response that an object holds. Its stream is work of its source.
type Body struct {
	Touched bool      // code has begun to read it
	Flowing bool      // a read waits, or the body was passed on
	Used    time.Time // when it arrived, or its last read began
}

const (
	// firstReadTime is how long endless work has to begin with a body. Without a limit, a heartbeat
	// would keep every body that its object ignores.
	firstReadTime = 2 * time.Second
	// A reader without work may go on in its next event. It may pause for 1/pauseShare of the time
	// that the source has left.
	pauseShare = 8
)

// IsWanted reports whether the holder, which has this work, may still read b before deadline.
func (b Body) IsWanted(now, deadline time.Time, holder []Work) bool {
	pause := now.Sub(b.Used)
	for _, w := range holder {
		if !w.Due.After(deadline) && (!w.Endless || b.Touched || pause < firstReadTime) {
			return true
		}
	}
	return b.Flowing || b.Touched && pause < deadline.Sub(now)/pauseShare
}
