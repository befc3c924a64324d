package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// periods returns equal periods, with ages in seconds.
func periods(newest, oldest, every, succeeded, failed int) (all outcomes) {
	for age := newest; age <= oldest; age += every {
		all = append(all, ops.OutcomePeriod{Age: time.Duration(age) * time.Second,
			Succeeded: succeeded, Failed: failed, EndsWell: failed == 0})
	}
	return all
}

func shopOutcomes(gateway string, o outcomes) []ops.ProcessOutcomes {
	return []ops.ProcessOutcomes{{Gateway: gateway,
		Workers: []ops.WorkerOutcomes{{Worker: "shop", Periods: o}}}}
}

func TestWorkerFailsOnlyIfMostFailForLong(t *testing.T) {
	for want, cases := range map[bool]map[string][]outcomes{
		true: {
			"a quiet site":       {periods(600, 7800, 3600, 0, 1)},
			"one at each node":   {periods(1, 1, 1, 0, 1), periods(9, 9, 1, 0, 1), periods(50, 50, 1, 0, 1)},
			"a busy site breaks": {periods(0, 40, 10, 0, 1), periods(44, 90, 2, 9000, 0)},
			"three in five":      {periods(0, 46, 2, 40, 60)},
			"a burst, and quiet": {periods(40, 40, 1, 0, 30)},
		},
		false: {
			"one failure":       {periods(60, 60, 1, 0, 1)},
			"one node of three": {periods(0, 46, 2, 0, 9), periods(0, 46, 2, 9, 0), periods(1, 47, 2, 9, 0)},
			"during a failover": {periods(0, 14, 2, 0, 9000), periods(16, 46, 2, 10, 0)},
			"after a failover":  {periods(20, 20, 1, 1, 0), periods(40, 50, 2, 0, 90)},
			"a rolling restart": {periods(0, 46, 10, 0, 9000), periods(0, 46, 2, 10, 0)},
			"repaired":          {periods(0, 0, 1, 5, 0), periods(2, 46, 2, 0, 9000)},
			"an old burst":      {periods(400, 400, 1, 0, 30)},
			"an old outage":     {periods(4000, 4046, 2, 0, 30)},
		},
	} {
		for name, byNode := range cases {
			f := cluster("abc")
			for i, o := range byNode {
				f.Checkups[i].Outcomes = shopOutcomes("", o)
			}
			if got := findFailingWorkers(f); len(got) > 0 != want {
				t.Errorf("%s: %+v", name, got)
			}
		}
	}
}

func TestFailuresAreANoteUntilTheyHaveLasted(t *testing.T) {
	for name, c := range map[string]struct {
		seen            outcomes
		notes, problems int
	}{
		"just begun":      {periods(0, 0, 2, 0, 3), 1, 0},
		"after successes": {append(periods(0, 28, 2, 0, 9), periods(30, 46, 2, 9, 0)...), 1, 0},
		"lasting":         {periods(0, 30, 2, 0, 9), 0, 1},
		"one failure":     {periods(0, 0, 2, 0, 1), 0, 0},
		"a minority":      {periods(0, 20, 2, 9, 1), 0, 0},
		"repaired":        {append(periods(0, 0, 2, 1, 0), periods(2, 20, 2, 0, 9)...), 0, 0},
	} {
		f := cluster("a")
		f.Checkups[0].Outcomes = shopOutcomes("", c.seen)
		notes, problems := findNewFailures(f), findFailingWorkers(f)
		if len(notes) != c.notes || len(problems) != c.problems {
			t.Errorf("%s: got the notes %+v and the problems %+v", name, notes, problems)
		}
	}
}

func TestMaintenanceIsANoteThatHidesNoFailures(t *testing.T) {
	closed := func(o outcomes) outcomes {
		for i := range o {
			o[i].Maintenance = o[i].Succeeded
		}
		return o
	}
	for name, c := range map[string]struct {
		seen            outcomes
		notes, problems int
	}{
		"closed":     {closed(periods(0, 46, 2, 9, 0)), 1, 0},
		"restarted":  {append(closed(periods(0, 36, 2, 9, 0)), periods(38, 46, 2, 0, 9)...), 1, 0},
		"most throw": {closed(periods(0, 46, 2, 2, 7)), 0, 1},
		"half throw": {closed(periods(0, 46, 2, 2, 2)), 1, 0},
		"open again": {append(periods(0, 0, 2, 5, 0), closed(periods(2, 46, 2, 9, 0))...), 0, 0},
	} {
		f := cluster("a")
		f.Checkups[0].Outcomes = shopOutcomes("", c.seen)
		notes, problems := findMaintenancePages(f), findFailingWorkers(f)
		if len(notes) != c.notes || len(problems) != c.problems {
			t.Errorf("%s: got the notes %+v and the problems %+v", name, notes, problems)
		}
	}
}

func TestRestartRevivesNoOutageOfAWorker(t *testing.T) {
	for uptime, want := range map[time.Duration]int{time.Minute: 0, time.Hour: 1} {
		f := cluster("ab")
		f.Checkups[0].Outcomes = shopOutcomes("", periods(100, 146, 2, 0, 9))
		f.Checkups[1].Uptime = uptime
		if got := findFailingWorkers(f); len(got) != want {
			t.Errorf("%v after a start: %+v", uptime, got)
		}
	}
}

// failuresOf returns failures that have lasted, of the same objects or messages.
func failuresOf(sources ...uint32) outcomes {
	all := periods(0, 46, 2, 0, 9)
	for i := range all {
		all[i].Sources = sources
	}
	return all
}

func TestAlarmsFailOnlyIfSeveralObjectsKeepFailing(t *testing.T) {
	for want, cases := range map[bool]map[string][]outcomes{
		true: {
			"on one node":      {failuresOf(1, 2, 3)},
			"one at each node": {failuresOf(1), failuresOf(2), failuresOf(3)},
		},
		false: {
			"one among quiet ones": {failuresOf(1), periods(0, 600, 60, 1, 0)},
			"one that has moved":   {failuresOf(1), failuresOf(1), failuresOf(1)},
			"a minority":           {failuresOf(1, 2, 3), periods(0, 46, 2, 50, 0)},
			"retries succeed":      {failuresOf(1, 2, 3)[23:], periods(44, 44, 1, 9, 0)},
			"a failover":           {failuresOf(1, 2, 3)[:7]},
		},
	} {
		for name, byNode := range cases {
			f := cluster("abc")
			for i, o := range byNode {
				f.Checkups[i].Outcomes = []ops.ProcessOutcomes{{Workers: []ops.WorkerOutcomes{
					{Worker: "shop", Class: "Job", Periods: o},
					{Worker: "shop", Periods: periods(0, 46, 2, 900, 0)}}}}
			}
			if got := findFailingWorkers(f); len(got) > 0 != want {
				t.Errorf("%s: %+v", name, got)
			}
		}
	}
}

func TestWaitingQueueIsNamedButIsNoProblemYet(t *testing.T) {
	for want, q := range map[string]ops.QueueStatus{
		"jobs has been due for 5m38s":    {Name: "jobs", Consumer: "shop", LateSeconds: 338},
		"jobs, which no Worker consumes": {Name: "jobs", LateSeconds: 338},
		"message or run is overdue":      {Name: "jobs", Consumer: "shop", LateSeconds: 2},
	} {
		f := cluster("a")
		f.Checkups[0].DueWork = new(ops.DueWork)
		f.Checkups[0].Workers = withQueue(q)
		if h := Diagnose(f); !h.OK || !strings.Contains(strings.Join(h.Checked, "\n"), want) {
			t.Errorf("got %+v, want %q", h, want)
		}
	}
}

func withQueue(q ops.QueueStatus) *ops.WorkersStatus {
	return &ops.WorkersStatus{Triggers: ops.WorkersTriggers{Queues: []ops.QueueStatus{q}}}
}

func TestGatewayCountsOnce(t *testing.T) {
	f := cluster("ab")
	for i := range f.Checkups {
		f.Checkups[i].Outcomes = shopOutcomes("gateway x", periods(0, 60, 60, 0, 1))
	}
	if got := findFailingWorkers(f); len(got) > 0 {
		t.Errorf("%+v", got)
	}
}

func TestWorkSymptomsNeedNoCauseAndAreReportedOnce(t *testing.T) {
	dead := shopOutcomes("", periods(0, 46, 2, 0, 9))
	overdue := &ops.DueWork{Overdue: []ops.OverdueObject{{Object: "Job/a", Late: time.Hour}}}
	breaking := func(worker string) *ops.WorkersStatus {
		return &ops.WorkersStatus{Breaking: []string{"version 1 of " + worker}}
	}
	queue := withQueue(ops.QueueStatus{Name: "jobs", LateSeconds: 3600})
	late := []ops.Backlog{{Kind: "message", Late: time.Hour}}
	type facts = ops.Checkup
	type backup = ops.BackupStatus

	for _, c := range []struct {
		facts           facts
		symptom, causes string
	}{
		{facts{Outcomes: dead}, "workers-failing", "workers-failing"},
		{facts{Outcomes: dead, Workers: breaking("shop")}, "workers-failing", "workers-broken"},
		{facts{Outcomes: dead, Workers: breaking("shop2")}, "workers-failing",
			"workers-broken workers-failing"},
		{facts{DueWork: overdue}, "work-overdue", "work-overdue"},
		{facts{DueWork: &ops.DueWork{Failure: "x"}}, "work-overdue", "work-overdue"},
		{facts{DueWork: overdue, ClockIsFar: true}, "work-overdue", "clocks"},
		{facts{DueWork: overdue, Unserved: []string{"Job/b"}}, "work-overdue", "unknown-class"},
		{facts{DueWork: overdue, Unserved: []string{"Cart/b"}}, "work-overdue",
			"unknown-class work-overdue"},
		{facts{Workers: queue}, "work-overdue", "workers-queue"},
		{facts{Backlogs: late}, "work-overdue", "late-work"},
		{facts{Backup: &backup{AgeSeconds: 90}}, "backup-age", "backup-age"},
		{facts{Backup: &backup{AgeSeconds: 90, Gone: "x"}}, "backup-age", "backup-gone"},
		{facts{Backup: &backup{Foreign: "x"}}, "two-sites", "backup-foreign"},
		{facts{Backup: &backup{Rivals: "x", Ambiguous: "x"}}, "two-sites", "two-sites"},
		{facts{Backup: &backup{Rivals: "cluster x, which"},
			OtherClusters: []ops.OtherCluster{{ID: "x"}}}, "two-sites", "other-cluster"},
	} {
		f := cluster("a")
		f.Checkups[0].Checkup = c.facts
		f.Status.Backup = c.facts.Backup
		if h := diagnose(f, nil); h.OK || !slices.Equal(h.Symptoms, []string{c.symptom}) {
			t.Errorf("without causes: %+v, want %s", h, c.symptom)
		}

		var causes []string
		for _, x := range Diagnose(f).Findings {
			causes = append(causes, x.Cause)
		}
		if got := strings.Join(causes, " "); got != c.causes {
			t.Errorf("got %q, want %q", got, c.causes)
		}
	}
}

func TestCauseExplainsOnlyItsOwnAlarmsOrBatches(t *testing.T) {
	for name, want := range map[string]int{"jobs": 2, "other": 4} {
		f := cluster("a")
		c := &f.Checkups[0]
		c.Outcomes = []ops.ProcessOutcomes{{Workers: []ops.WorkerOutcomes{
			{Worker: "shop", Class: "jobs", Periods: failuresOf(1, 2, 3)},
			{Worker: "shop", Queue: "jobs", Periods: failuresOf(1, 2, 3)}}}}
		c.Workers = withQueue(ops.QueueStatus{Name: name, LateSeconds: 1e4})
		c.FailingWork = []ops.FailingWork{
			{Kind: "alarm", Count: 1, Oldest: []ops.FailingItem{{Object: name + "/a"}}}}
		if got := Diagnose(f).Findings; len(got) != want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestWorkOfOlderNodesIsNotClaimedAsChecked(t *testing.T) {
	f := backedUp()
	f.Checkups[0].Workers = &ops.WorkersStatus{Deployment: 1}
	if got := checkedWork(f) + checkedWorkers(f) + checkedRivals(f); got != "" {
		t.Errorf("got %q", got)
	}

	f.Checkups[0].DueWork = new(ops.DueWork)
	f.Checkups[0].Outcomes = []ops.ProcessOutcomes{{}, {Gateway: "gateway x", Uncounted: true}}
	if got := checkedWork(f); !strings.HasSuffix(got, "not checked on nodes b, c") {
		t.Errorf("got %q", got)
	}
	if got := checkedWorkers(f); !strings.HasSuffix(got, "gateway x; not checked on nodes b, c") {
		t.Errorf("got %q", got)
	}
}

func TestHoldOfARestoreIsASymptomButThatOfAnObjectIsNot(t *testing.T) {
	f := cluster("abc")
	f.Status.Held = &ops.Holds{Objects: 1, Examples: []string{"Cart/a"}}
	if h := diagnose(f, nil); !h.OK {
		t.Errorf("a held object: %+v", h)
	}

	f.Status.Held = &ops.Holds{Shards: 1}
	if diagnose(f, nil).OK {
		t.Error("without causes, a held shard passes")
	}
	if h := Diagnose(f); len(h.Findings) != 1 || h.Findings[0].Cause != "held" {
		t.Errorf("a held shard: %+v", h)
	}
}
