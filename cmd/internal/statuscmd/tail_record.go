package statuscmd

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// writeRecord writes an event on a line, and its error and logs below it.
func writeRecord(b *strings.Builder, r *tail.Record) {
	us := func(n int64) time.Duration { return time.Duration(n) * time.Microsecond }
	fmt.Fprintf(b, "%s %s %s %s %v", formatTime(r.At, time.Now()),
		cli.OnLine(r.Class+"/"+r.Key), cli.OnLine(r.Method), r.Outcome, us(r.Run))
	if r.Kind != "call" {
		fmt.Fprintf(b, " (%s)", cli.OnLine(kindOf(r)))
	}
	if r.Facet != nil {
		fmt.Fprintf(b, " facet=%s", cli.OnLine(strings.Join(r.Facet, "/")))
	}
	if r.Status != 0 {
		fmt.Fprintf(b, " status=%d", r.Status)
	}
	if r.Host != "" {
		fmt.Fprintf(b, " host=%s", cli.OnLine(r.Host))
	}
	if r.Gateway != "" {
		fmt.Fprintf(b, " gateway=%s", cli.OnLine(r.Gateway))
	}
	if r.Trace != "" {
		fmt.Fprintf(b, " trace_id=%s", cli.OnLine(r.Trace))
	}
	b.WriteByte('\n')
	if r.Error != nil && !logsError(r) {
		fmt.Fprintf(b, "    %s\n", cli.OnLine(*r.Error))
	}
	for _, l := range r.Logs {
		fmt.Fprintf(b, "    %s: %s", l.Level, indentLines(l.Msg))
		names := make([]string, 0, len(l.Attrs))
		for k := range l.Attrs {
			names = append(names, k)
		}
		sort.Strings(names)
		for _, k := range names {
			fmt.Fprintf(b, " %s=%s", cli.OnLine(k), cli.OnLine(fmt.Sprint(l.Attrs[k])))
		}
		b.WriteByte('\n')
	}
}

// logsError reports whether a log line of r repeats its error, as that of an exception does.
func logsError(r *tail.Record) bool {
	text := strings.TrimSuffix(*r.Error, " ["+r.Class+"/"+r.Key+"]")
	text = strings.TrimSuffix(text, fmt.Sprintf(" (in the facet %q)", strings.Join(r.Facet, "/")))
	return slices.ContainsFunc(r.Logs, func(l tail.Log) bool {
		first, _, _ := strings.Cut(l.Msg, "\n    at ")
		return l.Level == "error" && (first == text || first == "Uncaught "+text)
	})
}

// formatTime adds the date to a time that is not of today or of the last hour.
func formatTime(at, now time.Time) string {
	at = at.Local()
	if now.Sub(at) > time.Hour && at.Format(time.DateOnly) != now.Local().Format(time.DateOnly) {
		return at.Format("2006-01-02T15:04:05.000")
	}
	return at.Format("15:04:05.000")
}

// indentLines is cli.OnLine, but a logged object or stack keeps its lines. They are indented, so
// they cannot pass for an event or a log.
func indentLines(text string) string {
	var b strings.Builder
	for i, line := range strings.Split(text, "\n") {
		switch {
		case i == 0:
		case strings.HasPrefix(line, "    at "):
			b.WriteString("\n    ")
		case strings.IndexAny(line, " }]") == 0:
			b.WriteString("\n        ")
		default:
			b.WriteString(`\n`)
		}
		b.WriteString(cli.OnLine(line))
	}
	return b.String()
}

// kindOf says what has caused an event that is no call.
func kindOf(r *tail.Record) string {
	text := r.Kind
	if r.Schedule != "" {
		text += " " + r.Schedule
	}
	if r.Kind == "message" && len(r.Chain) > 0 {
		text += " from " + r.Chain[len(r.Chain)-1]
	}
	if r.Retried {
		text += ", is retried"
	}
	return text
}
