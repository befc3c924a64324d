package statuscmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/statuscmd/sqlcheck"
)

func TestSQLReportPassesOnlyWhatWasChecked(t *testing.T) {
	damaged := []sqlcheck.Finding{{Object: "Bank/a\n", Problems: strings.Fields("a b c d e")}}
	unchecked := []sqlcheck.Finding{{Object: "Bank/b", Error: "no owner"}}
	for _, c := range []struct {
		report             sqlcheck.Report
		want, never, fails string
	}{
		{sqlcheck.Report{OK: true, Objects: 3, Checked: 2}, "2 intact, 0 damaged", "repair", ""},
		{sqlcheck.Report{OK: true, Objects: 3}, "nothing was checked: found 3", "intact", ""},
		{sqlcheck.Report{Objects: 1, Checked: 1, Damaged: damaged},
			"    c\n    and 2 more", "Bank/a\n", "found 1 damaged database"},
		{sqlcheck.Report{Objects: 1, Unchecked: unchecked},
			"not checked:\n  Bank/b\n    no owner\n", "damaged", "cannot check 1 object"},
		{sqlcheck.Report{Incomplete: "no list"}, "nothing was checked", "found", "no list"},
	} {
		text := formatSQLReport(&c.report, "ringfence")
		if !strings.Contains(text, c.want) || strings.Contains(text, c.never) {
			t.Errorf("want %q and not %q:\n%s", c.want, c.never, text)
		}
		err := judgeSQLReport(&c.report)
		if (err == nil) != (c.fails == "") || !strings.Contains(fmt.Sprint(err), c.fails) {
			t.Errorf("%+v: got %v, want %q", c.report, err, c.fails)
		}
	}
}
