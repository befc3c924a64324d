package backupcmd

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/store/overdue"
)

// formatOverdue returns a table of overdue work, or "" if there is none. when says when it runs,
// unless it is held.
func formatOverdue(counts []overdue.Count, when string, held bool) string {
	if len(counts) == 0 {
		return ""
	}
	var b strings.Builder
	if held {
		b.WriteString("This work is overdue. It is held until you resume it:\n")
		writeOverdueTable(&b, counts)
		return b.String()
	}
	fmt.Fprintf(&b, "This work is overdue. It runs %s, even if it has run before:\n", when)
	if expiries := writeOverdueTable(&b, counts); expiries > 0 {
		fmt.Fprintf(&b, "Expiry deletes %s.\n", shell.Plural(expiries, "object"))
	}
	b.WriteString("With --hold, it would wait until you resume it.\n")
	return b.String()
}

// writeOverdueTable writes the counts, if there are any, and returns the sum of the expiries.
func writeOverdueTable(b *strings.Builder, counts []overdue.Count) (expiries int) {
	if len(counts) == 0 {
		return 0
	}
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "  CLASS\tALARMS\tSCHEDULES\tMESSAGES\tEXPIRIES")
	for _, c := range counts {
		fmt.Fprintf(t, "  %s\t%d\t%d\t%d\t%d\n", cli.OnLine(c.Class), c.Alarms, c.Schedules,
			c.Messages, c.Expiries)
		expiries += c.Expiries
	}
	_ = t.Flush() // a Builder does not fail
	return expiries
}

// adviseResume says how to end the hold of a restore or an import.
func adviseResume(program string) string {
	return fmt.Sprintf("Calls run, but alarms, schedules, messages, flows and expiry are held.\n"+
		"See what waits with \"%[1]s resume --dry-run\". End the hold with "+
		"\"%[1]s resume --shift\".\n", program)
}
