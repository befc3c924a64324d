package host

import (
	"log/slog"
	"strings"
	"testing"
)

// TestLogsLeftOut: the last line of a record counts the lines that were too long or too many.
func TestLogsLeftOut(t *testing.T) {
	var tr trace
	tr.log(&traceHandler{}, &slog.Record{Message: strings.Repeat("x", traceBytes)})
	for range traceLogs + 2 {
		tr.log(&traceHandler{}, &slog.Record{Message: "short"})
	}
	last := tr.logs[len(tr.logs)-1]
	if len(tr.logs) != traceLogs+1 || tr.logs[0].Msg != "short" || last.Attrs["lines"] != 3 {
		t.Errorf("%d lines, the last is %+v", len(tr.logs), last)
	}
}
