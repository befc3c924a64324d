package sqlite

import (
	"fmt"
	"strings"
	"testing"
)

func TestShortStatementsWithParametersStayPrepared(t *testing.T) {
	for _, c := range []struct {
		format string
		want   int
	}{
		{"SELECT %d", maxStatements},
		{"SELECT %d, ?", maxReusable},
		{"SELECT %d, ?" + strings.Repeat(" ", reusableBytes), maxStatements},
	} {
		e, err := openEngine(t.Context(), newDraft(nil), forConstants)
		if err != nil {
			t.Fatal(err)
		}
		err = e.use(t.Context(), func() error {
			for i := range 2 * maxReusable {
				st, err := e.last(fmt.Sprintf(c.format, i))
				if err != nil {
					return err
				}
				e.release(st)
			}
			return nil
		})
		if got := len(e.prepared); err != nil || got != c.want {
			t.Errorf("%.20q: %d stay prepared, want %d (%v)", c.format, got, c.want, err)
		}
		e.close()
	}
}

func TestStatementsAreRecognizedBehindWhatSQLiteSkips(t *testing.T) {
	for _, before := range []string{"", " \r\n;", "-- DROP\n/* ; */", "\ufeff", ";\ufeff-- a\n"} {
		if !isBlank(before) {
			t.Errorf("%q is not blank", before)
		}
		if text := before + "delete/**/FROM t"; isBlank(text) || !beginsWith(text, "DELETE") {
			t.Errorf("%q is no DELETE", text)
		}
	}
}
