package cmd

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/cli"
)

// progress shows how far a long command has come. On a terminal it overwrites one line. Elsewhere
// it writes a line now and then, for logs.
type progress struct {
	a        *app
	terminal bool
	next     time.Time
}

// Times between two reports of progress.
const (
	progressPause = 2 * time.Second
	terminalPause = 100 * time.Millisecond
)

// progressMu orders the lines of a command and those about its repeated requests.
var progressMu sync.Mutex

func (a *app) newProgress() *progress {
	p := &progress{a: a, terminal: a.onTerminal()}
	if !p.terminal {
		p.next = time.Now().Add(progressPause)
	}
	return p
}

func (p *progress) show(format string, args ...any) {
	progressMu.Lock()
	defer progressMu.Unlock()
	switch now := time.Now(); {
	case now.Before(p.next):
	case p.terminal:
		p.next = now.Add(terminalPause)
		fmt.Fprintf(os.Stderr, "\r\x1b[K"+format, args...)
	default:
		p.next = now.Add(progressPause)
		fmt.Fprintf(p.a.err, format+"\n", args...)
	}
}

// say writes a line that stays.
func (p *progress) say(format string, args ...any) {
	progressMu.Lock()
	defer progressMu.Unlock()
	p.clear()
	fmt.Fprintln(p.a.err, cli.OnLine(fmt.Sprintf(format, args...)))
}

// clear removes the progress from a terminal.
func (p *progress) clear() {
	if p.terminal {
		p.a.clearProgress()
	}
}

func mib(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }

// showWaiting says at intervals for how long the command has waited, until stop is called.
func (a *app) showWaiting(what string) (stop func()) { return a.showSteps(what).stop }

// steps shows what a command is doing and for how long it has run, also while nothing moves.
type steps struct {
	*progress
	text atomic.Value // a string
	stop func()
}

func (s *steps) setText(format string, args ...any) { s.text.Store(fmt.Sprintf(format, args...)) }

func (s *steps) setShare(what string, done, total int64) {
	s.setText("%s: %d %%", what, 100*done/max(total, 1))
}

// showSteps reports until stop is called. In a log, the pauses double up to a minute.
func (a *app) showSteps(first string) *steps {
	stopped, ended, began := make(chan struct{}), make(chan struct{}), time.Now()
	s := &steps{progress: a.newProgress(), stop: func() { close(stopped); <-ended }}
	s.text.Store(first)
	pause, longest := progressPause, time.Minute
	if s.terminal {
		pause, longest = terminalPause, terminalPause
	}
	go func() {
		defer close(ended)
		defer s.clear()
		for ; ; pause = min(2*pause, longest) {
			select {
			case <-time.After(pause):
				s.show("%s: %v", s.text.Load(), time.Since(began).Round(time.Second))
			case <-stopped:
				return
			}
		}
	}()
	return s
}
