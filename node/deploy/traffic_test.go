package deploy

import (
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestTrafficAddsUpTheLatestReportOfEachProcess(t *testing.T) {
	var all reports
	poll := func(process string, counted *Traffic) {
		t.Helper()
		b, err := actor.Marshal(&request{Report: &plan.Report{Process: process}, Traffic: counted})
		if err != nil {
			t.Fatal(err)
		}
		q, err := decode[request](b)
		if err != nil {
			t.Fatal(err)
		}
		all.note(q.Report, q.Traffic)
	}
	row := []traffic.Row{{Worker: "w", Version: "a", Counts: traffic.Counts{Events: 1}}}
	poll("node", &Traffic{Rows: row})
	poll("node", &Traffic{Rows: row})
	poll("gateway", &Traffic{Rows: slices.Repeat(row, maxTrafficRows)})
	poll("idle", &Traffic{})
	poll("engineless", nil)
	poll("oversized", &Traffic{Rows: slices.Repeat(row, maxTrafficRows+1)})
	if got := all.sumTraffic(); len(got.Rows) != 1 || got.Rows[0].Counts.Events != maxTrafficRows+1 ||
		!slices.Equal(got.Uncounted, []string{"engineless", "oversized"}) {
		t.Errorf("the sum is %+v", got)
	}
}
