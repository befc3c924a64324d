//go:build slow

package objectcmd

import (
	"cmp"
	"strings"
	"testing"
	"text/tabwriter"
)

// TestRowsForPeopleAndPrograms: no column hides another, and numbers have no exponent.
func TestRowsForPeopleAndPrograms(t *testing.T) {
	for asJSON, want := range map[bool]string{true: `{"id": 1, "id:1": `,
		false: "1234567.5"} {
		var out strings.Builder
		w := rowWriter{out: &out, table: tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0), asJSON: asJSON}
		if err := cmp.Or(w.row([]string{"id", "id"}, []any{int64(1), 1234567.5}),
			w.end()); err != nil ||
			!strings.Contains(out.String(), want) {
			t.Errorf("%v: %s", err, &out)
		}
	}
}
