package cmdtest

import (
	"bytes"
	"strings"
	"sync"
	"time"
)

// Output collects output and signals when a text has arrived.
type Output struct {
	mu   sync.Mutex
	buf  bytes.Buffer
	more chan struct{} // closed and replaced at every write
}

func (l *Output) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.buf.Write(p)
	close(l.more)
	l.more = make(chan struct{})
	return len(p), nil
}

func (l *Output) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// Wait waits for a whole line with the text.
func (l *Output) Wait(deadline <-chan time.Time, ended <-chan struct{}, text string) bool {
	for {
		l.mu.Lock()
		more, s := l.more, l.buf.String()
		l.mu.Unlock()
		if _, after, ok := strings.Cut(s, text); ok && strings.Contains(after, "\n") {
			return true
		}
		select {
		case <-more:
		case <-deadline:
			return false
		case <-ended:
			return false
		}
	}
}

// NewOutput returns an empty output.
func NewOutput() *Output { return &Output{more: make(chan struct{})} }
