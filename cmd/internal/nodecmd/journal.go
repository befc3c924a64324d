package nodecmd

import (
	"bytes"
	"io"
	"os"
)

// addPriorities returns w as it is, unless systemd's journal reads the log. That takes each line
// for information, so `journalctl -p warning` would show none of the node's errors.
func addPriorities(w io.Writer) io.Writer {
	info, err := os.Stderr.Stat()
	if os.Getenv("JOURNAL_STREAM") == "" || err != nil || info.Mode()&os.ModeSocket == 0 {
		return w
	}
	return journal{w}
}

// journal puts syslog's priority before each line of the log. The journal removes it.
type journal struct{ w io.Writer }

func (j journal) Write(line []byte) (int, error) {
	_, rest, _ := bytes.Cut(line, []byte(" level="))
	var priority []byte
	switch {
	case bytes.HasPrefix(rest, []byte("ERROR ")):
		priority = []byte("<3>")
	case bytes.HasPrefix(rest, []byte("WARN ")):
		priority = []byte("<4>")
	}

	_, err := j.w.Write(append(priority, line...))
	return len(line), err
}
