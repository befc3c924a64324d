//go:build slow

package backupcmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/store/overdue"
	"github.com/ringfence/ringfence/store/restore"
)

func TestRestorePrintsOverdueWork(t *testing.T) {
	for _, dryRun := range []bool{false, true} {
		var out strings.Builder
		r := &restore.Report{DryRun: dryRun, Overdue: []overdue.Count{
			{Class: "Cart", Alarms: 1, Schedules: 2, Messages: 3, Expiries: 4}}}
		err := writeRestored(&shell.App{Out: &out}, r, &restore.Config{})
		got := strings.Join(strings.Fields(out.String()), " ")
		if err != nil || !strings.Contains(got, "Cart 1 2 3 4 Expiry deletes 4 objects") {
			t.Errorf("dry run %t: %v\n%s", dryRun, err, &out)
		}
	}
}

// The report promises no tolerance that the new cluster cannot reach.
func TestRestoreReport(t *testing.T) {
	for shards, want := range map[int]string{3: "tolerates 1", 2: "at most 2", 1: "at most 1"} {
		var out strings.Builder
		r := &restore.Report{Settings: restore.Settings{Shards: shards, Replicas: 3},
			Shards: []restore.Shard{{State: restore.MayLack}, {State: restore.MayLack}},
			Newest: &restore.Moment{Name: "5-9"}}
		if err := writeRestored(&shell.App{Out: &out}, r, &restore.Config{}); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{want, "not a restore point", "writes: 2 shards (0-1)",
			"--at 5-9"} {
			if got := out.String(); !strings.Contains(got, want) ||
				strings.Contains(got, "tolerates") != (shards == 3) {
				t.Errorf("%d shards: want %q in\n%s", shards, want, got)
			}
		}
	}
}
