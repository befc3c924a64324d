package deploy

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

func TestOnlyTheNewestTableBouncesEmail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var newest *plan.Table
		f := NewFollower(nil)
		f.asker = &asker{sender: senderFunc(func(string) (*response, error) {
			if newest == nil {
				return nil, transport.Refuse(transport.CodeBusy, "no majority")
			}
			return &response{Table: newest}, nil
		})}
		close(f.started)
		fails := func(when string, permanently bool) {
			_, err := f.ForEmail(t.Context(), "help@a.test")
			if _, is := errors.AsType[*email.Rejection](err); err == nil || is != permanently {
				t.Errorf("%s: got %v", when, err)
			}
		}

		fails("without a table", false)
		newest = new(plan.Table)
		fails("before the first deployment", false)
		newest = &plan.Table{Head: plan.Head{Number: 1, Revision: 1}}
		fails("without the address", true)
		newest = nil
		fails("with a table that may be stale", false)

		w := &plan.Worker{Name: "desk", Split: plan.Split{Stable: "a", Next: "b", Percent: 50},
			Versions: []plan.Version{{ID: "a", Manifest: "a"}, {ID: "b", Manifest: "b"}}}
		newest = &plan.Table{Head: plan.Head{Number: 2, Revision: 2},
			Names:   plan.Names{Tags: map[string]string{"desk/email": "help@a.test"}},
			Workers: map[string]*plan.Worker{"desk": w}}
		for _, v := range w.Running() {
			f.programs[keyOf(w, v, newest.Names)] = &program.Program{Version: v.ID}
		}
		versions := map[string]bool{}
		for range 100 {
			p, err := f.ForEmail(t.Context(), "help@a.test")
			if err != nil {
				t.Fatal(err)
			}
			versions[p.Version] = true
		}
		if len(versions) != 2 {
			t.Errorf("a gradual rollout has run only %v", versions)
		}
	})
}

func TestDoctorKnowsTheEventsOfEmailByTheMetersNames(t *testing.T) {
	noted := [...]string{traffic.EmailReceived, traffic.EmailSent, traffic.EmailBounced,
		traffic.EmailTaken}
	known := [...]string{ops.EmailReceived, ops.EmailSent, ops.EmailBounced, ops.EmailTaken}
	if noted != known {
		t.Errorf("the meter notes %q, and doctor knows %q", noted, known)
	}
}
