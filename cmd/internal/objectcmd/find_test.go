//go:build slow

package objectcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestBoundsAreReadAndShownAsTyped(t *testing.T) {
	for text, want := range map[string]any{"": nil, "-42": int64(-42), `"42"`: "42", `""`: "",
		`"2026-12-25"`: "2026-12-25", "2030-01-02 00:00:00z": time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC),
		"ann": "ann", "2030-01-01T00:00:00Z": time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)} {
		if got, err := parseBound(text); got != want || err != nil {
			t.Errorf("the bound %s is %#v, want %#v: %v", text, got, want, err)
		}
	}
	for _, text := range []string{"2026-12-25", "2026-12", "2026-12-25 10:00", "25.12.2026",
		"2026-12-25T10:00:00", "12/25/2026", "10:00", "2026-02-30T00:00:00Z", " 2026-1-5\r"} {
		if got, err := parseBound(text); err == nil {
			t.Errorf("the bound %q is taken as %#v", text, got)
		}
	}
	value, _ := actor.Marshal(map[string]int{"cents": 5})
	for _, bound := range []string{"0", `"42"`, "2030-01-01T00:00:00.5Z"} {
		by, _ := parseBound(bound)
		q := actor.Query{Class: "Lot", Index: "open", From: by, Limit: 1}
		r, _ := index.NewRequest(q)
		p := index.NewPage(r)
		p.Entries = []index.Entry{{Position: append(r.From, "\x00a"...), Value: value}}
		var out, notes strings.Builder
		err := writeFound(&shell.App{Out: &out, Err: &notes}, &q, p.Found(), false)
		if err != nil || out.String() != "Lot/a\t{\"cents\":5}\t"+bound+"\n" ||
			!strings.Contains(notes.String(), "--cursor "+p.Found()[0].Cursor) {
			t.Errorf("got %q and %q, %v", &out, &notes, err)
		}
	}
}
