package objectcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
)

// writeWork writes the rows of inspect about schedules, messages, expiry and index entries.
func writeWork(row func(name, format string, args ...any), w *ops.InspectedWork) {
	if w.HeldCopy {
		row("held", "as of %s, as a copy from rewind --as: its alarm, schedules, messages and "+
			"expiry wait until resume names it", w.HeldSince.Format(time.RFC3339))
	} else if !w.HeldSince.IsZero() {
		row("held", "as of %s: its alarm, schedules, messages and expiry wait for the command "+
			"resume", w.HeldSince.Format(time.RFC3339))
	} else if w.Held {
		row("held", "its schedules, messages and expiry wait until its import is repeated and "+
			"succeeds; in a copy of dev --from, they need --alarms")
	}
	if !w.Expiry.IsZero() {
		row("expiry", "%s", w.Expiry.Format(time.RFC3339Nano))
	}
	for _, e := range w.Indexes {
		by, _ := e.By.MarshalJSON() // never fails
		text := fmt.Sprintf("%s  by %s", e.Index, by)
		if len(e.Value) > 0 {
			value, _ := e.Value.MarshalJSON()
			text += fmt.Sprintf(", value %s", value)
		}
		row("index", "%s", text)
	}
	if w.ScheduleCount > 0 {
		row("schedules", "%s", countOfWork(w.ScheduleCount, w.SchedulesFailing, len(w.Schedules)))
	}
	for _, s := range w.Schedules {
		text := fmt.Sprintf("%s  %s", string(s.Name), s.Method)
		if strings.HasPrefix(s.Cron, "every ") {
			text += ", " + s.Cron
		} else if s.Cron != "" {
			text += fmt.Sprintf(", cron %q in %s", s.Cron, cmp.Or(s.Zone, "UTC"))
		}
		if s.Tries == 0 {
			text += ", next at " + s.Next.Format(time.RFC3339Nano)
		}
		row("schedule", "%s", text)
		writeAttempts(row, s.Attempts)
	}
	if w.MessageCount > 0 {
		row("messages", "%s", countOfWork(w.MessageCount, w.MessagesFailing, len(w.Messages)))
	}
	for _, m := range w.Messages {
		text := fmt.Sprintf("%s  to %s %s", m.ID, m.To, m.Method)
		if m.ReplyTo != "" {
			text += fmt.Sprintf(", reply to %s with the tag %q", m.ReplyTo, string(m.Tag))
		}
		if m.Behind != "" {
			text += ", waits behind " + m.Behind
		}
		row("message", "%s", text)
		writeAttempts(row, m.Attempts)
	}
}

func countOfWork(all, failing, shown int) string {
	text := fmt.Sprintf("%d waiting", all)
	if failing > 0 {
		text += fmt.Sprintf(", %d of them failing", failing)
	}
	if shown < all {
		text += fmt.Sprintf("; the first %d follow (--limit)", shown)
	}
	return text
}

func writeAttempts(row func(name, format string, args ...any), a ops.Attempts) {
	if a.Tries > 0 {
		row("", "  failed %s since %s, next try at %s", shell.Plural(a.Tries, "time"),
			a.Since.Format(time.RFC3339), a.Next.Format(time.RFC3339))
	}
	if a.LastError != "" {
		row("", "  last error: %s", a.LastError)
	}
}
