package statuscmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

func TestHealthyReportKeepsScriptsWorking(t *testing.T) {
	h := &ops.Health{OK: true, Checked: []string{"shards"}}
	var out, errs strings.Builder
	err := writeDiagnosis(&shell.App{Out: &out, Err: &errs}, h)
	if err != nil || out.String() != "checked: shards\nnothing is wrong\n" || errs.Len() > 0 {
		t.Errorf("%q, %q, %v", &out, &errs, err)
	}
}

func TestOnlyNotesAreLabeled(t *testing.T) {
	h := &ops.Health{Findings: []ops.Finding{{Problem: "a", Advice: "b"},
		{Problem: "c", Advice: "d", Note: true}}}
	var out strings.Builder
	err := writeDiagnosis(&shell.App{Out: &out}, h)
	if err != nil || out.String() != "a\n    b\nnote: c\n    d\n" {
		t.Errorf("%q, %v", &out, err)
	}
}

func TestDoctorWaitsOutOnlyWhatPasses(t *testing.T) {
	refuse := func(code transport.Code, text string) func(*health.Facts) {
		return func(f *health.Facts) { recordError(&f.Checkups[0], transport.Refuse(code, "%s", text)) }
	}
	forming := refuse(transport.CodeOther, "the cluster is forming")
	low := func(f *health.Facts) { f.Status.Tolerates = 0 }
	for name, c := range map[string]struct {
		harm  func(*health.Facts)
		lasts time.Duration
		ok    bool
	}{
		"a start":         {forming, 2 * time.Second, true},
		"no ring":         {forming, time.Hour, false},
		"no rights":       {refuse(transport.CodeForbidden, "forbidden"), time.Hour, false},
		"a failover":      {low, 10 * time.Second, true},
		"a stuck replica": {low, time.Hour, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			f, err := settledFacts(t.Context(), func() (*health.Facts, error) {
				f := &health.Facts{Status: ops.Status{Replicas: 3, Tolerates: 1}}
				for _, id := range []string{"a", "b", "c"} {
					f.Status.Nodes = append(f.Status.Nodes, ops.NodeStatus{ID: id, State: "up"})
					f.Checkups = append(f.Checkups, health.Checkup{Node: id})
				}
				if time.Since(began) < c.lasts {
					c.harm(f)
				}
				return f, nil
			})
			if err != nil || health.Diagnose(f).OK != c.ok {
				t.Errorf("%s: %+v, %v", name, f, err)
			}
		})
	}
}
