package rewind

import (
	"context"
	"time"
)

// newMoment is a restore point that is being taken. Its fields are set before done is closed.
type newMoment struct {
	done chan struct{}
	name string
	err  error
}

// pollMoment returns a restore point that began after this node's first call with the key, or "" if
// that is not ready yet. With a slow bucket, it takes longer than a request may.
func (s *Service) pollMoment(ctx context.Context, key string) (string, error) {
	m := s.startMoment(key)
	select {
	case <-m.done:
		return m.name, m.err
	case <-time.After(pollTime):
	case <-ctx.Done():
	}
	return "", nil
}

func (s *Service) startMoment(key string) *newMoment {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.moments[key]; m != nil {
		return m
	}

	m := &newMoment{done: make(chan struct{})}
	if s.ctx.Err() != nil {
		return m
	}
	s.moments[key] = m
	s.wg.Go(func() {
		ctx, cancel := context.WithTimeout(s.ctx, undoTime)
		defer cancel()
		m.name, m.err = s.cfg.Backup.Now(ctx)
		if s.ctx.Err() == nil { // or another node takes one
			close(m.done)
		}
		s.forget(keptTime, func() { delete(s.moments, key) })
	})
	return m
}
