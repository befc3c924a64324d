package cmd

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/store/overdue"
)

// formatOverdue returns a table of overdue work, or "" if there is none. when says when it runs.
func formatOverdue(counts []overdue.Count, when string) string {
	if len(counts) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "This work is overdue. It runs %s, even if it has run before:\n", when)
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "  CLASS\tALARMS\tSCHEDULES\tMESSAGES\tEXPIRIES")
	expiries := 0
	for _, c := range counts {
		fmt.Fprintf(t, "  %s\t%d\t%d\t%d\t%d\n", cli.OnLine(c.Class), c.Alarms, c.Schedules,
			c.Messages, c.Expiries)
		expiries += c.Expiries
	}
	_ = t.Flush() // a Builder does not fail
	if expiries > 0 {
		fmt.Fprintf(&b, "Expiry deletes %s.\n", plural(expiries, "object"))
	}
	return b.String()
}
