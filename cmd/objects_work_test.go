package cmd

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
)

// TestInspectShowsWhatWaits holds the example of the manual.
func TestInspectShowsWhatWaits(t *testing.T) {
	since := time.Date(2026, 3, 1, 9, 30, 0, 0, time.UTC)
	i := node.Inspection{InspectedWork: ops.InspectedWork{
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
	if rows == "" || !strings.Contains(strings.ReplaceAll(page(t, "docs/objects.md"), "\n    ",
		"\n"),
		rows) {
		t.Errorf("the manual lacks\n%s", rows)
	}

	i.Held, i.Expiry, i.MessageCount, i.Schedules[0].Name = true, since, 10_000, "a\tb\nc\f\xff"
	i.Indexes = []ops.InspectedIndex{{Index: "size", By: []byte{7}, Value: []byte{0xc3}}}
	for _, want := range []string{"\nheld ", "\nexpiry     2026-03-01T09:30:00Z\n",
		"size  by 7, value true", `a\tb\nc\u000c\xff  Summary`,
		"\nmessages   10000 waiting, 1 of them failing; the first 2"} {
		if !strings.Contains(text(), want) {
			t.Errorf("want %q in\n%s", want, text())
		}
	}
}

func TestTailNamesTheCause(t *testing.T) {
	for want, r := range map[string]node.TailRecord{
		"(schedule a\\nb)\n": {Kind: "schedule", Schedule: "a\nb"},
		"(autostart)\n":      {Kind: "autostart"},
		"(message from Lot/1, is retried)\n": {Kind: "message", Chain: []string{"Lot/1"},
			Retried: true},
	} {
		var b strings.Builder
		if writeRecord(&b, &r); !strings.HasSuffix(b.String(), want) {
			t.Errorf("%q, want %q", b.String(), want)
		}
	}
}

func TestDropRefusesMistakes(t *testing.T) {
	server := sharedCluster.get(t).server()
	run := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append(args, "--server",
			server)...)
	}
	run("drop", "Counter/a").Want(t, 2, "missing --message")
	run("drop", "Counter/a", "--message", "3").Want(t, 2, "is not the ID of a message")
	run("drop", "Counter/a", "--message", "0-1-1").Want(t, 1, "no such message waits")
	run("drop", "Counter/a", "--to", "Countr/b").Want(t, 1, "to Countr/b: none waits")
	run("drop", "Counter/a", "--to", "Countr").Want(t, 2, "--to")
	run("drop", "Counter/a", "--to", "Countr/b", "--message", "0-1-1").Want(t, 2, "not both")
	run("inspect", "Counter/a", "--limit", "0").Want(t, 2, "want 1 to 1000")
}
