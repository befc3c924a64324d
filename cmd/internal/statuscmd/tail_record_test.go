//go:build slow

package statuscmd

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestTailNamesTheCause(t *testing.T) {
	for want, r := range map[string]tail.Record{
		"(schedule a\\nb)\n": {Kind: "schedule", Schedule: "a\nb"},
		"(autostart)\n":      {Kind: "autostart"},
		"(message from Lot/1, is retried)\n": {Kind: "message", Chain: []string{"Lot/1"},
			Retried: true},
	} {
		var b strings.Builder
		writeRecord(&b, &r)
		if !strings.HasSuffix(b.String(), want) {
			t.Errorf("%q, want %q", b.String(), want)
		}
	}
}

func TestTailNamesTheFacet(t *testing.T) {
	var b strings.Builder
	writeRecord(&b, &tail.Record{Class: "Cart", Key: "ann", Facet: []string{"a\n", "b"},
		Kind: "call", Error: new(`Error: full (in the facet "a\n/b") [Cart/ann]`),
		Logs: []tail.Log{{Level: "error", Msg: "Uncaught Error: full"}}})
	const want = " facet=a\\n/b\n    error: Uncaught Error: full\n"
	if !strings.HasSuffix(b.String(), want) {
		t.Errorf("%q, want %q", b.String(), want)
	}
}

// TestRecordIsShownInItsLines: what callers and classes choose cannot look like another record.
func TestRecordIsShownInItsLines(t *testing.T) {
	text := "no\n12:00:00.000 Map/other Get ok 1ms\tx"
	as, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	var r tail.Record
	if err := json.Unmarshal([]byte(strings.ReplaceAll(`{"class":"Map","key":T,"method":T,"kind":"call",
		"outcome":"error","error":T,"logs":[{"level":"info","msg":T,"attrs":{T:T}}]}`, "T", string(as))), &r); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	writeRecord(&b, &r)
	if strings.Count(b.String(), "\n") != 3 || strings.Contains(b.String(), "\t") {
		t.Errorf("%q", b.String())
	}
}

func TestTailShowsAnErrorOnce(t *testing.T) {
	for _, c := range []struct{ failure, logged string }{
		{"Error: full", "Error: full\n    at f (a.js:1:2)"},
		{"Error: full [Cart/ann]", "Uncaught Error: full\n    at f (a.js:1:2)"},
		{"Uncaught Error: full", "Uncaught Error: full"},
		{"Error: full", "Error: other"},
	} {
		var b strings.Builder
		writeRecord(&b, &tail.Record{Class: "Cart", Key: "ann", Error: &c.failure,
			Logs: []tail.Log{{Level: "error", Msg: c.logged}}})
		if strings.Count(b.String(), "Error: full") != 1 {
			t.Errorf("%+v: %q", c, b.String())
		}
	}
}

func TestTailShowsTheTrace(t *testing.T) {
	var out strings.Builder
	f := Follower{App: &shell.App{Out: &out}}
	f.Print([]*tail.Record{{Trace: "ab"}})
	if s := out.String(); strings.Count(s, "\n") != 1 || !strings.Contains(s, "trace_id=ab") {
		t.Errorf("the tail shows %q", s)
	}
}

func TestTailShowsEachFrameOnALine(t *testing.T) {
	var r tail.Record
	const record = `{"logs":[{"level":"info","msg":"Error: no\n    at f (a.ts:1:2)"}]}`
	if err := json.Unmarshal([]byte(record), &r); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	writeRecord(&b, &r)
	const want = "\n    info: Error: no\n        at f (a.ts:1:2)\n"
	if !strings.HasSuffix(b.String(), want) {
		t.Errorf("got %q, want the end %q", b.String(), want)
	}
}
