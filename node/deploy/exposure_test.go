package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestNoDeploymentHidesAWorkerThatAnOldProcessWouldServe(t *testing.T) {
	s := senderFunc(func(name string) (*response, error) {
		if name == requestSwitch {
			t.Error("it has switched")
		}
		return &response{Announced: true,
			Pending: &plan.Pending{Worker: new(plan.Worker), Hides: "auth"}}, nil
	})
	d := &deployment{asker: asker{sender: s}, members: []member{{}}}
	if err := d.complete(t.Context()); !strings.Contains(fmt.Sprint(err), "auth has workers_dev") {
		t.Errorf("got %v", err)
	}
}

func TestOlderOwnersSkipAnAnnouncementThatHidesAWorker(t *testing.T) {
	for _, hides := range []string{"", "auth"} {
		p := &plan.Pending{ID: "one", Worker: &plan.Worker{Name: "shop"}, Hides: hides}
		const key = prefixPending + "one"
		b, err := actor.Marshal(valuesOf(&plan.Table{Pending: []*plan.Pending{p}})[key])
		if err != nil {
			t.Fatal(err)
		}
		if old, err := decode[plan.Pending](b); err != nil || (old.Worker == nil) != (hides != "") {
			t.Errorf("hiding %q: 0.3.0 reads %+v, %v", hides, old, err)
		}
		table, err := decodeTable(map[string][]byte{key: b})
		if err != nil || len(table.Pending) != 1 || table.Pending[0].Hides != hides {
			t.Errorf("hiding %q: got %+v, %v", hides, table, err)
		}
	}
}
