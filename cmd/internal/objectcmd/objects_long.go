package objectcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
)

// summarizeObjects gives each object its summary, as far as the nodes have one.
func summarizeObjects(ctx context.Context, a *shell.App, cl *shell.Asker,
	objects []ops.Object) error {
	missing := 0
	for page := range slices.Chunk(objects, ops.SummariesMax) {
		names := make([]string, len(page))
		for i, o := range page {
			names[i] = o.Object
		}
		found, err := cl.Summaries(ctx, names)
		if err != nil {
			return err
		}
		for i, name := range names {
			if page[i].Summary = found.Summaries[name]; page[i].Summary == nil {
				missing++
			}
		}
	}
	if missing > 0 {
		fmt.Fprintf(a.Err, "no details of %s: a node does not answer, or Authorize refuses\n",
			shell.Plural(missing, "object"))
	}
	return nil
}

// writeSummaries writes a table of objects. "-" stands for none, and "?" for not known.
func writeSummaries(w io.Writer, objects []ops.Object) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	defer t.Flush()
	fmt.Fprintln(t, "OBJECT\tBYTES\tALARM\tLAST ERROR")
	for _, o := range objects {
		size, alarm, failure := "?", "?", "?"
		if s := o.Summary; s != nil {
			size, alarm, failure = strconv.FormatInt(s.Bytes+s.Database, 10), alarmCell(s), "-"
			if s.HeldCopy {
				alarm += heldCopyMark
			}
			if s.Partial {
				size = ">" + size
			}
			if e := s.LastError; e != nil {
				failure = cli.OnLine(fmt.Sprintf("%s %s: %s", e.At.Format(time.RFC3339), e.Method,
					e.Error))
			}
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", cli.OnLine(o.Object), size, alarm, failure)
	}
}

func alarmCell(s *ops.Summary) string {
	if s.Alarm == nil {
		return "-"
	}
	due := cmp.Or(s.Alarm.Due, s.Alarm.At).Format(time.RFC3339)
	switch {
	case s.Alarm.IsFailed():
		return due + " (failed, set aside)"
	case s.AlarmHeld:
		return due + " (held by an import)"
	case s.Alarm.Failures > 0:
		return fmt.Sprintf("%s (failed %s)", due, shell.Plural(s.Alarm.Failures, "time"))
	}
	return due
}
