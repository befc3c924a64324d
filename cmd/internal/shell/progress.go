package shell

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// Progress shows how far a long command has come. On a terminal it overwrites one line. Elsewhere
// it writes a line now and then, for logs.
type Progress struct {
	a        *App
	Terminal bool
	next     time.Time
}

// Times between two reports of progress.
const (
	ProgressPause = 2 * time.Second
	terminalPause = 100 * time.Millisecond
)

// progressMu orders the lines of a command and those about its repeated requests.
var progressMu sync.Mutex

func (a *App) NewProgress() *Progress {
	p := &Progress{a: a, Terminal: a.OnTerminal()}
	if !p.Terminal {
		p.next = time.Now().Add(ProgressPause)
	}
	return p
}

func (p *Progress) Show(format string, args ...any) {
	progressMu.Lock()
	defer progressMu.Unlock()
	switch now := time.Now(); {
	case now.Before(p.next):
	case p.Terminal:
		p.next = now.Add(terminalPause)
		fmt.Fprintf(os.Stderr, "\r\x1b[K"+format, args...)
	default:
		p.next = now.Add(ProgressPause)
		fmt.Fprintf(p.a.Err, format+"\n", args...)
	}
}

// Say writes a line that stays.
func (p *Progress) Say(format string, args ...any) {
	progressMu.Lock()
	defer progressMu.Unlock()
	p.Clear()
	fmt.Fprintln(p.a.Err, cli.OnLine(fmt.Sprintf(format, args...)))
}

// Clear removes the progress from a terminal.
func (p *Progress) Clear() {
	if p.Terminal {
		p.a.ClearProgress()
	}
}

// Size formats a number of bytes.
func Size(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }

// ShowWaiting says at intervals for how long the command has waited, until stop is called.
func (a *App) ShowWaiting(what string) (stop func()) { return a.ShowSteps(what).Stop }

// steps shows what a command is doing and for how long it has run, also while nothing moves.
type steps struct {
	*Progress
	text atomic.Value // a string
	Stop func()
}

func (s *steps) SetText(format string, args ...any) { s.text.Store(fmt.Sprintf(format, args...)) }

func (s *steps) SetShare(what string, done, total int64) {
	s.SetText("%s: %d %%", what, 100*done/max(total, 1))
}

// ShowSteps reports until stop is called. In a log, the pauses double up to a minute.
func (a *App) ShowSteps(first string) *steps {
	stopped, ended, began := make(chan struct{}), make(chan struct{}), time.Now()
	s := &steps{Progress: a.NewProgress(), Stop: func() { close(stopped); <-ended }}
	s.text.Store(first)
	pause, longest := ProgressPause, time.Minute
	if s.Terminal {
		pause, longest = terminalPause, terminalPause
	}
	go func() {
		defer close(ended)
		defer s.Clear()
		for ; ; pause = min(2*pause, longest) {
			select {
			case <-time.After(pause):
				s.Show("%s: %v", s.text.Load(), time.Since(began).Round(time.Second))
			case <-stopped:
				return
			}
		}
	}()
	return s
}

func (a *App) ClearProgress() {
	if a.OnTerminal() {
		fmt.Fprint(os.Stderr, "\r\x1b[K")
	}
}
