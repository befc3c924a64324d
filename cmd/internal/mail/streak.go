package mail

import (
	"sync"
	"time"
)

const (
	minStreak  = 3 // one passing error must not page anybody
	streakLife = 10 * time.Minute
)

// A streak counts the failures since the last success, for doctor.
type streak struct {
	mu    sync.Mutex
	count int
	last  time.Time
	cause string
}

// add counts a failure. Readers of the status see cause, so it has no address or text of a message.
func (s *streak) add(cause string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	s.last = time.Now()
	s.cause = cause
}

func (s *streak) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count = 0
}

// problem returns the last cause of a streak that is long and recent, or "".
func (s *streak) problem() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count < minStreak || time.Since(s.last) > streakLife {
		return ""
	}
	return s.cause
}
