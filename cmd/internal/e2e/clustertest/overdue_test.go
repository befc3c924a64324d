package clustertest

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/store/overdue"
)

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
