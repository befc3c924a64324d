package nodetest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/overdue"
	"github.com/ringfence/ringfence/store/restore"
)

// agency has the flow Trip. A run waits for a seat, and gets stuck at its refund if it is canceled
// before the bank opens.
type agency struct {
	*nodetest.Cluster
	t        *testing.T
	class    actor.Class
	bucket   bucket.Bucket
	bankOpen atomic.Bool
	refunds  atomic.Int32
}

func withAgency(t *testing.T, test func(*testing.T, *agency)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &agency{t: t, bucket: bucket.NewMemory()}
		a.class = flow.Define("Trip", 1, func(f *flow.Flow, _ int) error {
			f.Undo(func() error { return f.Do("refund", a.refund, flow.Tries(1)) })
			return f.Wait("seat", time.Hour, nil)
		})
		a.Cluster = nodetest.StartWithBucket(t, 1, a.bucket, a.class)
		test(t, a)
	})
}

func (a *agency) refund(context.Context) error {
	if !a.bankOpen.Load() {
		return errors.New("the bank is shut")
	}
	a.refunds.Add(1)
	return nil
}

func (a *agency) start(keys ...string) {
	a.t.Helper()
	for _, key := range keys {
		mustCall[bool](a.t, a.Client().Object("Trip", key), "TryStart", 0)
	}
	<-time.After(time.Second)
}

func (a *agency) repair(action, key string) {
	a.t.Helper()
	run := a.Client().Object("Trip", key)
	if !mustCall[bool](a.t, run, runs.RepairMethod, runs.Repair{Action: action}) {
		a.t.Fatalf("%v has skipped the %s", run.ID(), action)
	}
	<-time.After(time.Second)
}

func (a *agency) wantListed(want string) {
	a.t.Helper()
	page, err := ops.FindRuns(a.t.Context(), a.Client(), ops.RunsRequest{Class: "Trip"})
	if err != nil {
		a.t.Fatal(err)
	}
	var all []string
	for _, r := range page.Runs {
		all = append(all, strings.TrimSpace(r.Key+" "+r.State+" "+r.Step))
	}
	if got := strings.Join(all, ", "); got != want {
		a.t.Errorf("the index has %q, want %q", got, want)
	}
}

func (a *agency) wantDoctorToName(key string, want bool) {
	a.t.Helper()
	if got := findings(a.t, a.Cluster); strings.Contains(got, "Trip/"+key) != want {
		a.t.Errorf("doctor says %q; want it to name Trip/%s: %v", got, key, want)
	}
}

func TestRunsAreListedAfterRewindsAndARestore(t *testing.T) {
	withAgency(t, func(t *testing.T, a *agency) {
		a.start("a", "b")
		a.repair(runs.Cancel, "b")
		point := mustMoment(t, a.Cluster)
		a.repair(runs.Cancel, "a")
		a.repair(runs.Resolve, "b")
		a.start("late")
		a.wantListed("b failed seat, late running seat, a stuck refund")

		mustRewind(t, a.Cluster, "Trip", "a", point, "copy")
		a.wantListed("b failed seat, copy running seat, late running seat, a stuck refund")
		for _, key := range []string{"a", "b", "late"} {
			mustRewind(t, a.Cluster, "Trip", key, point, "")
		}
		const rewound = "a running seat, copy running seat, b stuck refund"
		a.wantListed(rewound)

		last := mustMoment(t, a.Cluster)
		for at, want := range map[string]string{
			point: "a running seat, b stuck refund", last: rewound} {
			a.Kill(0)
			a.Cluster = restoreMoment(t, a.bucket, nil, at, a.class)
			a.wantListed(want)
		}
	})
}

func TestDoctorForgetsAStuckRunThatWasRewoundOrReplaced(t *testing.T) {
	withAgency(t, func(t *testing.T, a *agency) {
		a.start("a")
		text := exportText(t, a.Cluster)
		point := mustMoment(t, a.Cluster)
		a.repair(runs.Cancel, "a")
		undo := mustRewind(t, a.Cluster, "Trip", "a", point, "").Undo
		a.wantDoctorToName("a", false)
		mustRewind(t, a.Cluster, "Trip", "a", undo, "")
		a.wantDoctorToName("a", true)

		a.repair(runs.Retry, "a")
		a.wantDoctorToName("a", true)
		importText(t, a.Cluster, text, ops.Replace, false)
		a.wantDoctorToName("a", false)
	})
}

func TestHeldStuckRunIsRetriedOnlyAfterResume(t *testing.T) {
	slowtest.Only(t)
	for _, key := range []string{"original", "copy"} {
		t.Run(key, func(t *testing.T) {
			withAgency(t, func(t *testing.T, a *agency) {
				a.start("original")
				a.repair(runs.Cancel, "original")
				a.wantDoctorToName("original", true)
				point, source := mustMoment(t, a.Cluster), ""
				var resume ops.ResumeRequest
				if key == "copy" {
					resume.Scope = "Trip/copy"
					mustRewind(t, a.Cluster, "Trip", "original", point, key)
					source = ", original stuck refund"
				} else {
					a.Kill(0)
					cfg := restore.Config{Bucket: a.bucket, Hold: true}
					a.Cluster = nodetest.StartRestored(t, cfg, nil, a.class)
				}
				a.wantListed(key + " stuck refund" + source)
				a.wantDoctorToName(key, false)

				a.bankOpen.Store(true)
				a.repair(runs.Retry, key)
				if a.refunds.Load() != 0 {
					t.Error("the step has run during the hold")
				}
				_, err := operator(a.Cluster).Resume(t.Context(), resume, nil)
				<-time.After(5 * time.Second)
				if n := a.refunds.Load(); n != 1 || err != nil {
					t.Errorf("%d refunds, %v; want 1", n, err)
				}
				a.wantListed(key + " failed seat" + source)
			})
		})
	}
}

func TestCopyIsResumedOnlyByItsName(t *testing.T) {
	withAgency(t, func(t *testing.T, a *agency) {
		a.bankOpen.Store(true)
		a.start("a")
		mustRewind(t, a.Cluster, "Trip", "a", mustMoment(t, a.Cluster), "copy")
		a.repair(runs.Cancel, "copy")
		wantLeftOut := func(after string) {
			t.Helper()
			for _, q := range []ops.ResumeRequest{{DryRun: true}, {Scope: "Trip", Shift: true}, {}} {
				r, err := operator(a.Cluster).Resume(t.Context(), q, nil)
				if err != nil || !slices.Equal(r.Copies, []string{"Trip/copy"}) {
					t.Errorf("after %s, %+v: %+v, %v", after, q, r, err)
				}
			}
			<-time.After(5 * time.Second)
			page, err := ops.FindRuns(t.Context(), a.Client(), ops.RunsRequest{Class: "Trip"})
			if err != nil || len(page.Runs) != 2 || a.refunds.Load() != 0 {
				t.Fatalf("after %s: %d refunds, %+v, %v", after, a.refunds.Load(), page, err)
			}
			for _, r := range page.Runs {
				if isCopy := r.Key == "copy"; r.Held != isCopy || r.Copy != isCopy {
					t.Errorf("after %s: %+v", after, r)
				}
			}
		}
		wantLeftOut("the rewind")

		mustMoment(t, a.Cluster)
		a.Kill(0)
		a.Cluster = nodetest.StartRestored(t, restore.Config{Bucket: a.bucket, Hold: true}, nil,
			a.class)
		wantLeftOut("a restore")

		text := exportText(t, a.Cluster)
		a.Kill(0)
		a.Cluster = nodetest.Start(t, 1, a.class)
		a.Settle()
		importText(t, a.Cluster, text, ops.Refuse, false)
		wantLeftOut("an import")

		_, err := operator(a.Cluster).Resume(t.Context(), ops.ResumeRequest{Scope: "Trip/copy"}, nil)
		<-time.After(5 * time.Second)
		if err != nil || a.refunds.Load() != 1 {
			t.Errorf("%d refunds, %v; want 1", a.refunds.Load(), err)
		}
	})
}

func TestCopyStaysHeldInADevSession(t *testing.T) {
	withAgency(t, func(t *testing.T, a *agency) {
		a.bankOpen.Store(true)
		a.start("a")
		mustRewind(t, a.Cluster, "Trip", "a", mustMoment(t, a.Cluster), "copy")
		a.repair(runs.Cancel, "copy")
		source := a.Cluster
		a.Cluster = source.StartSession(overlay.Config{Alarms: true}, a.class)
		mustCall[flow.Status](t, a.Client().Object("Trip", "copy"), "Status", nil)
		<-time.After(5 * time.Second)
		if a.refunds.Load() != 0 {
			t.Fatal("a look at the copy has paid its refund")
		}
		_, err := operator(a.Cluster).Resume(t.Context(), ops.ResumeRequest{Scope: "Trip/copy"}, nil)
		<-time.After(5 * time.Second)
		if err != nil || a.refunds.Load() != 1 {
			t.Errorf("%d refunds, %v; want 1", a.refunds.Load(), err)
		}
	})
}

func TestImportDoesNotReportTheWorkOfACopyAsOverdue(t *testing.T) {
	withAgency(t, func(t *testing.T, a *agency) {
		a.start("a")
		mustRewind(t, a.Cluster, "Trip", "a", mustMoment(t, a.Cluster), "copy")
		a.repair(runs.Cancel, "copy")
		text := exportText(t, a.Cluster)
		lines := func(yield func(ops.Line, error) bool) {
			for line := range strings.Lines(text) {
				if !yield(ops.ParseLine(1, []byte(strings.TrimSpace(line)))) {
					return
				}
			}
		}
		done, err := operator(a.Cluster).Import(t.Context(), lines, ops.ImportOptions{
			Existing: ops.Replace, Overdue: func(c overdue.Count) { t.Errorf("overdue: %+v", c) }})
		if err != nil || done.Objects != 2 {
			t.Errorf("%+v, %v", done, err)
		}
	})
}
