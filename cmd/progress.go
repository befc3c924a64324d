package cmd

import (
	"fmt"
	"os"
	"sync"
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
func (a *app) showWaiting(what string) (stop func()) {
	p, began := a.newProgress(), time.Now()
	stopped, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		defer p.clear()
		for tick := time.Tick(progressPause); ; {
			select {
			case <-tick:
				p.next = time.Time{}
				p.show("%s: %v", what, time.Since(began).Round(time.Second))
			case <-stopped:
				return
			}
		}
	}()
	return func() { close(stopped); <-ended }
}
