package workflow

import (
	"log/slog"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
)

// passLog has the lines that the code of a pass has logged. The code is a request of its own, so
// the records of the run's failures would otherwise lack them.
type passLog struct {
	mu    sync.Mutex // nothing is locked under it
	lines tail.Lines
}

// Add implements program.Pass.Log.
func (l *passLog) Add(level slog.Level, text string) {
	line := tail.Log{At: time.Now().UTC(), Level: tail.Level(level), Msg: text}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines.Add(line, tail.LastingBytes)
}

// failure returns an error with the lines so far. l may be nil.
func (l *passLog) failure(message, stack string) error {
	f := &tail.Failure{Message: message, Stack: stack}
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		f.Earlier = l.lines.Logs()
	}
	return f
}
