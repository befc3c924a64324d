//go:build slow

package objectcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/node/ops"
)

// TestInspectShowsWhatWaits holds the example of the manual.
func TestInspectShowsWhatWaits(t *testing.T) {
	since := time.Date(2026, 3, 1, 9, 30, 0, 0, time.UTC)
	i := ops.Inspection{InspectedWork: ops.InspectedWork{
		ScheduleCount: 1, MessageCount: 2, MessagesFailing: 1,
		Schedules: []ops.InspectedSchedule{{Name: "summary", Method: "Summary", Cron: "0 8 * * *",
			Zone: "Europe/Berlin", Attempts: ops.Attempts{Next: since.Add(1290 * time.Minute)}}},
		Messages: []ops.InspectedMessage{{ID: "0-12-3", To: "Seller/ann", Method: "Add",
			ReplyTo: "Added", Tag: "lot-17", Attempts: ops.Attempts{Tries: 11, Since: since,
				Next: since.Add(1212 * time.Second), LastError: "the bank does not answer"}},
			{ID: "0-12-4", To: "Seller/ann", Method: "Add", Behind: "0-12-3"}}}}
	text := func() string {
		var b strings.Builder
		if err := writeInspection(&b, &i); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	_, rows, _ := strings.Cut(text(), "not in memory\n")
	if rows == "" || !strings.Contains(strings.ReplaceAll(pagetest.Read(t, "../../docs/objects.md"),
		"\n    ",
		"\n"),
		rows) {
		t.Errorf("the manual lacks\n%s", rows)
	}

	i.Held = true
	i.Expiry = since
	i.MessageCount = 10_000
	i.Schedules[0].Name = "a\tb\nc\f\xff"
	i.Indexes = []ops.InspectedIndex{{Index: "size", By: []byte{7}, Value: []byte{0xc3}}}
	for _, want := range []string{"\nheld ", "\nexpiry     2026-03-01T09:30:00Z\n",
		"size  by 7, value true", `a\tb\nc\u000c\xff  Summary`,
		"\nmessages   10000 waiting, 1 of them failing; the first 2"} {
		if !strings.Contains(text(), want) {
			t.Errorf("want %q in\n%s", want, text())
		}
	}
}
