package admin

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/secure"
)

// gauges returns the values of a collector, by name and the value of the first label.
func gauges(t *testing.T, c prometheus.Collector) map[string]float64 {
	t.Helper()
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(c)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]float64{}
	for _, f := range families {
		for _, m := range f.Metric {
			name := strings.TrimPrefix(f.GetName(), "ringfence_")
			if len(m.Label) > 0 {
				name += " " + m.Label[0].GetValue()
			}
			all[name] = m.Gauge.GetValue()
		}
	}
	return all
}

// TestEachCauseChangesAMetric has a cluster for each cause of doctor. Package nodetest harms real
// nodes in TestMonitorSeesWhatDoctorSees.
func TestEachCauseChangesAMetric(t *testing.T) {
	type facts = *health.Facts
	backUp := func(f facts, b ops.BackupStatus) {
		f.Status.Backup = &b
		for i := range f.Checkups {
			f.Checkups[i].Backup = &b
		}
	}
	harms := map[string]func(facts){
		"unchecked": func(f facts) { f.Unchecked = "no ring" },
		"no-commit": reportReplication(ops.Replication{
			Outages: []ops.Outage{{Group: "system", Leads: true, For: time.Hour}}}),
		"low-tolerance": reportReplication(ops.Replication{
			Outages: []ops.Outage{{Group: "system", Voter: "b", For: time.Hour}}}),
		"not-ready":    reportReplication(ops.Replication{Unready: "x", RingAge: time.Hour}),
		"stuck-change": reportReplication(ops.Replication{Change: "x", RingAge: time.Hour}),
		"no-majority":  func(f facts) { f.Status.Unowned = 1 },
		"other-cluster": func(f facts) {
			f.Checkups[0].OtherClusters = []ops.OtherCluster{{ID: "x", Expects: true}}
		},
		"node-down": func(f facts) {
			f.Status.Nodes[1].State, f.Checkups[1].Failure = "dead", "silent"
			f.Checkups[0].Unreached = []string{"b"}
		},
		"disk": func(f facts) { f.Status.Nodes[1].Disk = "the disk is nearly full" },
		"certificate": func(f facts) {
			f.Checkups[1].Certificates = []ops.Certificate{{Kind: "web", Expiring: "expired"}}
		},
		"renewal": func(f facts) {
			f.Checkups[1].Certificates = []ops.Certificate{{Kind: "token", Failed: "it is empty"}}
		},
		"web-port": func(f facts) { f.Checkups[1].Web = &ops.WebStatus{Failure: "refused"} },
		"web-certificate": func(f facts) {
			f.Checkups[1].Web = &ops.WebStatus{Uncovered: []string{"shop.test"}}
		},
		"halted": func(f facts) {
			f.Status.Halted = []ops.HaltedReplica{{Group: "system", Node: "a"}}
		},
		"impossible-messages": func(f facts) {
			f.Status.Refused = []ops.RefusedMessages{{From: "a", By: "b", Refused: 1}}
		},
		"slow-network": func(f facts) {
			f.Checkups[0].Slow = []ops.SlowNode{{Node: "b", Network: true}}
		},
		"slow-disk": func(f facts) {
			f.Checkups[0].Slow = []ops.SlowNode{{Node: "b", Disk: true}}
		},
		"silent":  func(f facts) { f.Checkups[1].Failure = "no route to host" },
		"one-way": func(f facts) { f.Checkups[0].Unreached = []string{"b"} },
		"import":  func(f facts) { f.Checkups[0].AwaitsImport = "Cart/a" },
		"rewind":  func(f facts) { f.Checkups[0].Closed = []ops.Closed{{Object: "Cart/a"}} },
		"class":   func(f facts) { f.Checkups[0].Notices = []string{"a step differs"} },
		"dropped-alarm": func(f facts) {
			f.Checkups[0].FailedAlarms = []ops.FailedAlarms{{Class: "Job", Count: 1,
				Some: []ops.FailedAlarm{{Object: "Job/x", Error: "down"}}}}
		},
		"failing-work":  func(f facts) { f.Checkups[0].FailingCount = 3 },
		"unknown-class": func(f facts) { f.Checkups[0].Unserved = []string{"Job/x"} },
		"hot-object": func(f facts) {
			f.Checkups[1].Hot = []ops.Hot{{Object: "Job/x", Refused: 50}}
		},
		"clocks":         func(f facts) { f.Checkups[1].Ahead = -time.Minute },
		"backup-foreign": func(f facts) { backUp(f, ops.BackupStatus{Foreign: "x"}) },
		"backup-age":     func(f facts) { backUp(f, ops.BackupStatus{AgeSeconds: 61}) },
		"backup-flags":   func(f facts) { f.Checkups[0].Backup = &ops.BackupStatus{} },
		"backup-gone":    func(f facts) { backUp(f, ops.BackupStatus{Gone: "x"}) },
		"backup-beside":  func(f facts) { backUp(f, ops.BackupStatus{Beside: "x"}) },
		"two-sites":      func(f facts) { backUp(f, ops.BackupStatus{Rivals: "x"}) },
		"work-overdue":   func(f facts) { f.Checkups[0].DueWork = &ops.DueWork{Failure: "x"} },
		"workers-failing": func(f facts) {
			f.Checkups[0].Outcomes = []ops.ProcessOutcomes{{Workers: []ops.WorkerOutcomes{
				{Worker: "shop", Periods: []ops.OutcomePeriod{{Age: time.Minute, Failed: 9}}}}}}
		},
		"workers-new-failures": func(f facts) {
			f.Checkups[0].Outcomes = []ops.ProcessOutcomes{{Workers: []ops.WorkerOutcomes{
				{Worker: "shop", Periods: []ops.OutcomePeriod{{Age: time.Second, Failed: 9}}}}}}
		},
		"workers-maintenance": func(f facts) {
			closed := []ops.OutcomePeriod{{Age: time.Minute, Succeeded: 9, Maintenance: 9}}
			f.Checkups[0].Outcomes = []ops.ProcessOutcomes{{Workers: []ops.WorkerOutcomes{
				{Worker: "shop", Periods: closed}}}}
		},
		"backup-ambiguous": func(f facts) {
			backUp(f, ops.BackupStatus{Ambiguous: "x"})
		},
		"backup-ended": func(f facts) { f.Checkups[0].BackupEnded = &ops.EndedBackup{URL: "x"} },
		"no-backup": func(f facts) {
			f.Status.Replicas = 1
			f.Checkups[0].BackupUnset = true
		},
		"backup-key":    func(f facts) { backUp(f, ops.BackupStatus{Locked: "x"}) },
		"backup-tidy":   func(f facts) { backUp(f, ops.BackupStatus{Untidy: "x"}) },
		"backup-unseen": func(f facts) { backUp(f, ops.BackupStatus{Unseen: "x"}) },
		"quarantined": func(f facts) {
			f.Status.Quarantined = []ops.Quarantined{{Object: "Job/x"}}
		},
		"mixed-builds":   func(f facts) { f.Status.Nodes[2].Version = "2" },
		"zones":          func(f facts) { f.Status.Nodes[2].Zone = "a" },
		"unencrypted":    func(f facts) { f.Status.Nodes[2].Addr = "10.0.0.1:7420" },
		"workers-flag":   func(f facts) { f.Checkups[0].WorkersUnserved = true },
		"workers-behind": func(f facts) { f.Checkups[0].Workers = &ops.WorkersStatus{Behind: true} },
		"held":           func(f facts) { f.Status.Held = &ops.Holds{Shards: 1} },
		"held-objects": func(f facts) {
			f.Status.Held = &ops.Holds{Objects: 2, Examples: []string{"Cart/a"}}
		},
		"short-of-cpu": func(f facts) { f.Checkups[0].CPU.Refused = 50 },
		"late-work": func(f facts) {
			f.Checkups[0].Backlogs = []ops.Backlog{{Kind: host.KindDue, Late: time.Minute}}
		},
		"lagging": func(f facts) {
			f.Checkups[0].Laggards = []ops.Laggard{{Group: "shard-1", Node: "a"}}
		},
		"stalled-move": func(f facts) {
			f.Checkups[0].DelayedMoves = []ops.DelayedMove{{Object: "Job/x", Waited: time.Minute}}
		},
		"automatic-sync": func(f facts) {
			f.Checkups[0].Synced = []ops.SyncedMethod{{Object: "Bank/b", Method: "Accrue"}}
		},
		"step-limit": func(f facts) {
			f.Checkups[0].Backlogs = []ops.Backlog{{Kind: host.KindStep, Late: time.Minute}}
		},
		"workers-secrets": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{Unloadable: []string{"version 1 of shop"},
				MissingSecrets: map[string][]string{"shop": {"A"}}}
		},
		"workers-removal": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{InterruptedRemovals: []string{"pr"}}
		},
		"workers-exposed": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{NoToken: true}
		},
		"workers-unsupported": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{
				Isolates: ops.WorkersIsolates{Unsupported: []string{"Worker chat: HTMLRewriter"}}}
		},
		"workers-nodejs": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{NoV8: "cannot run V8"}
		},
		"workers-sandbox": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{NoSandbox: "cannot confine"}
		},
		"damaged": func(f facts) { f.Checkups[0].Files.Damage = &ops.Damage{Node: "a"} },
		"rebuilt": func(f facts) { f.Checkups[0].Files.Rebuilds = []ops.Rebuild{{}} },
		"scrub-late": func(f facts) {
			f.Checkups[0].Uptime, f.Checkups[0].Files.ScrubEvery = 3*time.Hour, time.Hour
		},
		"workers-v8": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{NodeJS: "v24.16.0"}
		},
		"workers-heavy": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{Heavy: []string{"chat"}}
		},
		"workers-slow": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{
				Isolates: ops.WorkersIsolates{Holders: []string{"Room/a of chat"}}}
		},
		"workers-queue":           reportQueue(ops.QueueStatus{LateSeconds: 600}),
		"workers-queue-set-aside": reportQueue(ops.QueueStatus{SetAside: 1}),
		"workers-queue-paused":    reportQueue(ops.QueueStatus{Paused: true}),
		"workers-cron": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{
				Triggers: ops.WorkersTriggers{FailingCrons: []ops.FailingCron{{Runs: 1}}}}
		},
		"workers-email-relay": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{Email: ops.WorkersEmail{RelayProblem: "x"}}
		},
		"workers-email-deferred": func(f facts) {
			f.Checkups[0].Outcomes = []ops.ProcessOutcomes{{Email: []ops.EmailOutcomes{
				{Event: ops.EmailTaken, Periods: []ops.OutcomePeriod{{Failed: 3}}}}}}
		},
		"workers-email-unserved": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{
				UnservedEmail: []ops.UnservedEmail{{Worker: "desk", Addresses: []string{"a@a.test"}}}}
		},
		"workers-email-bouncing": func(f facts) {
			f.Checkups[0].Outcomes = []ops.ProcessOutcomes{{Email: []ops.EmailOutcomes{{Worker: "desk",
				Event: ops.EmailBounced, Periods: []ops.OutcomePeriod{{Failed: 3}}}}}}
		},
		"workers-email-flags": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{Email: ops.WorkersEmail{Domains: "a.test"}}
			f.Checkups[1].Workers = &ops.WorkersStatus{Email: ops.WorkersEmail{Domains: "b.test"}}
		},
		"workers-budget": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{Memory: ops.WorkersMemory{Refusing: true}}
		},
		"workers-broken": func(f facts) {
			f.Checkups[0].Workers = &ops.WorkersStatus{Breaking: []string{"version 1 of chat"}}
		},
	}
	plain := map[string]map[string]float64{
		"node-down":     {"members_silent": 1},
		"clocks":        {"clock_offset_seconds": 60},
		"failing-work":  {"work_failing": 3},
		"held-objects":  {"objects_held": 2},
		"dropped-alarm": {"alarms_dropped_recently": 1},
	}
	for _, d := range health.Descriptions() {
		if d.Meaning == "" {
			t.Errorf("the cause %s needs a meaning, for the reference", d.Cause)
		}
	}
	for _, cause := range append(health.Causes(), "") {
		f := &health.Facts{Status: ops.Status{Shards: 8, Tolerates: 1}}
		for _, id := range []string{"a", "b", "c"} {
			f.Status.Nodes = append(f.Status.Nodes,
				ops.NodeStatus{ID: id, Addr: "[::1]:1", State: "up"})
			f.Checkups = append(f.Checkups,
				health.Checkup{Node: id, Checkup: ops.Checkup{Now: time.Now()}})
		}
		want := map[string]float64{}
		if cause != "unchecked" {
			want = map[string]float64{"members_silent": 0, "tolerates": 1, "tolerates_zones": 0,
				"objects_held":            0,
				"work_failing":            0,
				"clock_offset_seconds":    0,
				"alarms_dropped_recently": 0}
		}
		maps.Copy(want, plain[cause])
		for _, other := range health.Causes() {
			want["problems "+other] = bit(other == cause)
		}
		delete(want, "problems backup-ambiguous")
		delete(want, "problems backup-beside")
		delete(want, "problems no-backup")
		delete(want, "problems step-limit")
		delete(want, "problems workers-queue-paused")
		delete(want, "problems automatic-sync")
		delete(want, "problems held-objects")
		delete(want, "problems workers-exposed")
		delete(want, "problems workers-unsupported")
		delete(want, "problems workers-heavy")
		delete(want, "problems workers-v8")
		delete(want, "problems rebuilt")
		delete(want, "problems scrub-late")
		delete(want, "problems workers-maintenance")
		delete(want, "problems workers-new-failures")
		delete(want, "problems workers-email-bouncing")
		if cause != "" {
			if harms[cause] == nil {
				t.Fatalf("add the cause %s to this test", cause)
			}
			harms[cause](f)
		}
		got := gauges(t, healthCollector(func(context.Context) facts { return f }))
		if !maps.Equal(got, want) {
			t.Errorf("%q: the metrics are\n%v, want\n%v", cause, got, want)
		}
		ignored := cause == "zones" || cause == "unencrypted" // by the rules of 0.2.0
		if health.Diagnose(f).OK && got["problems "+cause] > 0 && !ignored {
			t.Errorf("the note %s fires an alert of 0.2.0; add it to unmeteredNotes", cause)
		}
		if h := health.Diagnose(f); h.Findings == nil ||
			h.OK != slices.Contains([]string{"", "zones", "workers-exposed", "unencrypted",
				"backup-ambiguous", "automatic-sync", "workers-queue-paused", "workers-heavy",
				"workers-v8", "held-objects", "backup-beside", "step-limit", "workers-maintenance",
				"workers-unsupported", "rebuilt", "scrub-late", "no-backup",
				"workers-new-failures", "workers-email-bouncing"}, cause) ||
			slices.ContainsFunc(h.Findings, func(x ops.Finding) bool { return x.Advice == "" }) {
			t.Errorf("%q: %+v", cause, h)
		}
	}
}

// TestSurveysNeitherPileUpNorGoStale scrapes a node that gets stuck.
func TestSurveysNeitherPileUpNorGoStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s surveys[int32]
		var runs atomic.Int32
		unstuck := make(chan struct{})
		gather := func() int32 {
			n := runs.Add(1)
			if n == 2 {
				<-unstuck
			}
			return n
		}
		scrapes := func(want int32) {
			t.Helper()
			began := time.Now()
			var wg sync.WaitGroup
			for range 10 {
				wg.Go(func() {
					if got, ok := s.get(t.Context(), gather); got != want || ok != (want > 0) {
						t.Errorf("the result of survey %d, want %d", got, want)
					}
				})
			}
			wg.Wait()
			if time.Since(began) > surveyWait {
				t.Errorf("a scrape took %v", time.Since(began))
			}
		}
		scrapes(1)
		time.Sleep(time.Hour)
		scrapes(0)
		scrapes(0)
		close(unstuck)
		synctest.Wait()
		scrapes(3) // what the second one found is old by now
	})
}

func TestCertificatesShow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		c := certificates(func() []secure.State {
			return []secure.State{
				{Kind: secure.KindOwn, NotBefore: now, NotAfter: now.Add(10 * time.Hour)},
				{Kind: secure.KindToken, Failed: "/etc/token is empty"},
			}
		})
		want := map[string]float64{
			"certificate_start_timestamp_seconds own":  float64(now.Unix()),
			"certificate_expiry_timestamp_seconds own": float64(now.Unix() + 36000),
			"certificate_renewal_failed own":           0,
			"certificate_renewal_failed token":         1,
		}
		for _, expiry := range []string{"", "expires in 60 minutes", "expired on"} {
			want["certificate_expiring own"] = bit(expiry != "")
			if got := gauges(t, c); !maps.Equal(got, want) {
				t.Errorf("the metrics are\n%v, want\n%v", got, want)
			}
			text := strings.Join(c.trouble(), "; ")
			if !strings.Contains(text, expiry) || !strings.HasPrefix(c.expiry(), expiry) ||
				!strings.Contains(text, "cannot renew the token") ||
				strings.Contains(text, "/etc") {
				t.Errorf("/readyz says %q and the status %q, want %q", text, c.expiry(), expiry)
			}
			time.Sleep(9 * time.Hour)
		}
	})
}

func reportReplication(r ops.Replication) func(*health.Facts) {
	return func(f *health.Facts) {
		for i := range f.Checkups {
			f.Checkups[i].Replication = &r
		}
	}
}

func reportQueue(q ops.QueueStatus) func(*health.Facts) {
	return func(f *health.Facts) {
		f.Checkups[0].Workers = &ops.WorkersStatus{
			Triggers: ops.WorkersTriggers{Queues: []ops.QueueStatus{q}}}
	}
}
