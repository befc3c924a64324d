package nodecmd

import (
	"bytes"
	"io"

	"github.com/coreos/go-systemd/v22/journal"
)

// addPriorities returns w as it is, unless systemd's journal reads the log. That takes each line
// for information, so `journalctl -p warning` would show none of the node's errors.
func addPriorities(w io.Writer) io.Writer {
	if ok, _ := journal.StderrIsJournalStream(); !ok {
		return w
	}
	return priorityWriter{w}
}

// priorityWriter puts syslog's priority before each line of the log. The journal removes it.
type priorityWriter struct{ w io.Writer }

func (p priorityWriter) Write(line []byte) (int, error) {
	_, rest, _ := bytes.Cut(line, []byte(" level="))
	var priority []byte
	switch {
	case bytes.HasPrefix(rest, []byte("ERROR ")):
		priority = []byte("<3>")
	case bytes.HasPrefix(rest, []byte("WARN ")):
		priority = []byte("<4>")
	}

	_, err := p.w.Write(append(priority, line...))
	return len(line), err
}
