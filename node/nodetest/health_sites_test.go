package nodetest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// wantProblems compares the causes of the problems that doctor would report.
func (c *Cluster) wantProblems(want string) {
	c.t.Helper()
	time.Sleep(3 * time.Second) // until the last survey is too old
	operator := ops.At(c.Client(), c.Node(0).Addr())
	if _, err := operator.Checkup(c.t.Context()); err != nil { // it reads the bucket
		c.t.Fatal(err)
	}
	h, err := operator.Health(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}

	var causes []string
	for _, x := range h.Findings {
		if !x.Note {
			causes = append(causes, x.Cause)
		}
	}
	if strings.Join(causes, " ") != want {
		c.t.Errorf("got %+v, want %q", h.Findings, want)
	}
}

func TestDoctorReportsTwoSitesUntilOneStops(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	oldKey, newKey := writeKey(t), writeKey(t)
	for name, run := range map[string]func(*testing.T, *site){
		"a takeover during a key rotation": func(t *testing.T, a *site) {
			a.keys = []string{newKey, oldKey} // only for the successor: a does not restart
			b := a.restore(t, restore.Config{Replace: true})
			a.wantRunning(time.Minute)
			a.wantProblems("two-sites")
			b.wantProblems("two-sites")

			a.Stop(0)
			time.Sleep(90 * time.Second)
			b.wantProblems("")
		},
		"a first site that stands down": func(t *testing.T, a *site) {
			time.Sleep(time.Minute)
			b := a.restore(t, restore.Config{Replace: true})
			for range 40 {
				b.wantProblems("")
			}
			a.wantReplaced(b.findID(), time.Second)
		},
		"a repair and a takeover of one cluster": func(t *testing.T, a *site) {
			source := a.findID().String()
			a.Stop(0)
			b := a.restore(t, restore.Config{Cluster: source})
			c := a.restore(t, restore.Config{Cluster: source, Replace: true})
			time.Sleep(time.Minute)
			b.wantProblems("two-sites")
			c.wantProblems("two-sites")
		},
		"a held restore test": func(t *testing.T, a *site) {
			b := a.restore(t, restore.Config{Hold: true})
			time.Sleep(5 * time.Minute)
			a.wantProblems("")
			b.wantProblems("held")
		},
		"a resumed recovery whose source returns": func(t *testing.T, a *site) {
			a.Kill(0)
			b := a.restore(t, restore.Config{Hold: true})
			operator := ops.At(b.Client(), b.Node(0).Addr())
			if _, err := operator.Resume(t.Context(), ops.ResumeRequest{}, nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Minute)
			b.wantProblems("")

			a.launchAll()
			a.wantRunning(time.Minute)
			a.wantProblems("two-sites")
			b.wantProblems("two-sites")
		},
		"a restore test that runs its alarms": func(t *testing.T, a *site) {
			b := a.restore(t, restore.Config{})
			time.Sleep(time.Minute)
			a.wantProblems("")
			b.wantProblems("two-sites")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { run(t, startSite(t, bucket.NewMemory(), 1, oldKey)) })
		})
	}
}
