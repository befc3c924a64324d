package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// observedCluster returns healthy nodes that have timed their replicas for an hour.
func observedCluster(ids string) *Facts {
	f := cluster(ids)
	f.Status.Tolerates = min(len(ids)/3, 1)
	for i := range f.Checkups {
		f.Checkups[i].Uptime = time.Hour
		f.Checkups[i].Replication = &ops.Replication{RingAge: time.Hour, LeadsSystem: i == 0}
	}
	return f
}

func TestClusterSymptomsNeedNoCauseAndAreReportedOnce(t *testing.T) {
	type harms = []func(*Facts)
	outage := func(o ops.Outage) func(*Facts) {
		return func(f *Facts) { f.Checkups[1].Replication.Outages = []ops.Outage{o} }
	}
	var (
		failover   = outage(ops.Outage{Group: "shard-1", Leads: true, For: 12 * time.Second})
		refusing   = outage(ops.Outage{Group: "shard-1", Leads: true, For: time.Minute})
		leaderless = outage(ops.Outage{Group: "system", For: time.Minute})
		stuck      = outage(ops.Outage{Group: "system", Voter: "d", Behind: true, For: time.Minute})
		absent     = outage(ops.Outage{Group: "system", Voter: "c", Silent: true, For: time.Minute})
		dead       = func(f *Facts) { f.Status.Nodes[2].State = "dead" }
		returned   = func(f *Facts) { f.Checkups[2].Uptime = time.Second }
		full       = func(f *Facts) { f.Status.Nodes[0].Disk = "full" }
		unready    = func(f *Facts) { f.Checkups[3].Replication.Unready = "behind" }
		hung       = func(f *Facts) { f.Checkups[3].Replication = &ops.Replication{Stuck: time.Hour} }
		joining    = func(f *Facts) { f.Checkups[0].Replication.Change = "replicas to move" }
		filling    = func(f *Facts) { f.Checkups[1].Replication.SinceFill = time.Second }
		old        = func(f *Facts) { f.Checkups[4].Replication = nil }
		low        = func(f *Facts) { f.Status.Tolerates = 0 }
		unled      = func(f *Facts) { f.Checkups[0].Replication.LeadsSystem = false }
		waited     = func(f *Facts) { f.Doubted = DoubtTime }
		minority   = func(f *Facts) { f.Status.WithoutMajority = []string{"shard-1"} }
		short      = func(f *Facts) { f.Checkups[0].Laggards = []ops.Laggard{{Group: "shard-1"}} }
		refused    = func(f *Facts) { f.Checkups[2].Refusal = "forming" }
	)
	for name, c := range map[string]struct {
		harms            harms
		alone, explained string
	}{
		"healthy":                  {},
		"a failover":               {harms: harms{failover, low}},
		"a follower is cut off":    {harms: harms{leaderless, low}},
		"a node has just returned": {harms: harms{absent, returned}},
		"a long join":              {harms: harms{joining, filling, unready}},
		"an old node may fill":     {harms: harms{joining, old}},
		"an old node is healthy":   {harms: harms{old, waited}},
		"full disks":               {harms{refusing, full}, "no-commit", "disk"},
		"no system shard":          {harms{leaderless, low, unled}, "no-commit", "no-commit"},
		"no majority":              {harms{minority, dead}, "no-commit", "node-down"},
		"a dead node":              {harms{absent, dead, refused}, "low-tolerance", "node-down"},
		"a stuck node":             {harms{stuck, unready}, "low-tolerance", "low-tolerance"},
		"a dead and a stuck node":  {harms{stuck, dead}, "low-tolerance", "node-down low-tolerance"},
		"an old node is stuck":     {harms{old, low, waited}, "low-tolerance", "low-tolerance"},
		"an unready node":          {harms{unready}, "not-ready", "not-ready"},
		"a voter stays missing":    {harms{short, joining, filling}, "low-tolerance", "lagging"},
		"a hung driver":            {harms{hung}, "not-ready", "not-ready"},
		"a stuck join":             {harms{joining, unready}, "stuck-change", "stuck-change"},
		"a refusal":                {harms{refused}, "", "unchecked"},
	} {
		f := observedCluster("abcde")
		for _, harm := range c.harms {
			harm(f)
		}

		expect := func(h ops.Health, want string) {
			var got []string
			for _, x := range h.Findings {
				got = append(got, x.Cause)
			}
			if !slices.Equal(got, strings.Fields(want)) || h.OK != (want == "") {
				t.Errorf("%s: %q, want %q", name, got, want)
			}
		}
		expect(diagnose(f, nil), c.alone)
		expect(Diagnose(f), c.explained)
	}
}

func TestHealthyReportClaimsOnlyWhatWasSeen(t *testing.T) {
	for want, f := range map[string]*Facts{
		"tolerates no failure: that takes three":  observedCluster("ab"),
		"1 node; members that are ready: 3 of 3":  observedCluster("abc"),
		"readiness are unknown for nodes a, b, c": cluster("abc"),
	} {
		if h := Diagnose(f); !h.OK || !strings.Contains(strings.Join(h.Checked, "; "), want) {
			t.Errorf("%+v, want %q", h, want)
		}
	}
	if h := Diagnose(&Facts{Unchecked: "no ring"}); len(h.Checked) > 0 {
		t.Errorf("without facts: %q", h.Checked)
	}
}
