package cmd

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/store/overdue"
	"github.com/ringfence/ringfence/store/restore"
)

func TestRestorePrintsOverdueWork(t *testing.T) {
	for _, dryRun := range []bool{false, true} {
		var out strings.Builder
		r := &restore.Report{DryRun: dryRun, Overdue: []overdue.Count{
			{Class: "Cart", Alarms: 1, Schedules: 2, Messages: 3, Expiries: 4}}}
		err := writeRestored((&shell.App{Out: &out}), r, &restore.Config{})
		got := strings.Join(strings.Fields(out.String()), " ")
		if err != nil || !strings.Contains(got, "Cart 1 2 3 4 Expiry deletes 4 objects") {
			t.Errorf("dry run %t: %v\n%s", dryRun, err, &out)
		}
	}
}

func TestImportReportsOverdueWork(t *testing.T) {
	class := "Late" + rand.Text()
	fill := strings.NewReplacer("CLASS", class, "PAST", `"2020-01-01T00:00:00Z"`,
		"LATER", `"2100-01-01T00:00:00Z"`).Replace
	importPipe(t, fill(`{"object":"CLASS/kept","alarm":{"at":PAST}}`)).Want(t, 0, "overdue", class)
	var got struct{ Overdue []overdue.Count }
	importPipe(t, fill(`{"object":"CLASS/kept","expiry":PAST}
{"object":"CLASS/later","expiry":LATER,"alarm":{"at":LATER}}
{"object":"CLASS/expired","expiry":PAST,"alarm":{"at":PAST}}
{"object":"CLASS/parts","schedules":[{"name":"a","method":"M","at":PAST}],"more_work":true}
{"object":"CLASS/parts","part":true,"schedules":[{"name":"b","method":"M","at":PAST}]}
`), "--skip-existing", "--json").Decode(t, &got)
	want := []overdue.Count{{Class: class, Alarms: 1, Schedules: 1, Expiries: 1}}
	if !slices.Equal(got.Overdue, want) {
		t.Errorf("got %+v, want %+v", got.Overdue, want)
	}
	cmdtest.Run(t, "delete", class, "--all", "--yes", "--server", sharedCluster.get(t).server()).
		Want(t, 0) // other tests export everything
}
