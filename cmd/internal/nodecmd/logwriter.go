package nodecmd

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// logWriter prevents a node from blocking when nobody reads its log, for example because of a pager
// or a full pipe. Each line has logTime to be written. After that, lines are queued. Lines for
// which the queue has no room are lost, and the log says how many.
type logWriter struct {
	w     io.Writer
	lines chan logLine
	stuck atomic.Bool
	lost  atomic.Int64
}

type logLine struct {
	text    []byte
	written chan struct{}
}

const (
	logTime  = 100 * time.Millisecond
	logQueue = 1024
)

func newLogWriter(w io.Writer) *logWriter {
	l := &logWriter{w: w, lines: make(chan logLine, logQueue)}
	go l.run()
	return l
}

// Write normally returns after the line is written, so that the last line before the process ends
// is not lost.
func (l *logWriter) Write(b []byte) (int, error) {
	line := logLine{append([]byte(nil), b...), make(chan struct{})}
	select {
	case l.lines <- line:
	default:
		l.lost.Add(1)
		return len(b), nil
	}
	if l.stuck.Load() {
		return len(b), nil
	}
	t := time.NewTimer(logTime)
	defer t.Stop()
	select {
	case <-line.written:
	case <-t.C:
		l.stuck.Store(true)
	}
	return len(b), nil
}

// run writes the queued lines until the process ends. An error means that nobody reads any more.
func (l *logWriter) run() {
	for line := range l.lines {
		if n := l.lost.Swap(0); n > 0 {
			fmt.Fprintf(l.w,
				"ringfence: %d log lines were lost: they were not read in time\n", n)
		}
		_, _ = l.w.Write(line.text)
		l.stuck.Store(false)
		close(line.written)
	}
}
