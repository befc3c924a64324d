package deploy

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestOlderProcessesDoNotPublishAPrivateWorker(t *testing.T) {
	holding := func(name string, hosts ...string) response {
		return response{Table: &plan.Table{Workers: map[string]*plan.Worker{
			name: {Name: name, Hosts: hosts, Split: plan.Split{Stable: "a"}}}}}
	}
	current, v030 := member{Format: plan.Format, Hides: true}, member{Format: plan.Format}
	oldGateway := holding("shop", "shop.test")
	oldGateway.Outdated = []string{"gateway g"}
	for i, c := range []struct {
		member  member
		list    response
		options Options
		want    string
	}{
		{v030, holding("shop", "shop.test"), Options{}, "[none] [] <nil>"},
		{v030, holding("shop", "shop.test"), Options{Dev: true}, "[] [] <nil>"},
		{v030, holding("auth"), Options{}, "[] [] <nil>"},
		{v030, response{}, Options{}, "auth may stay public"},
		{current, response{}, Options{}, "[] [] <nil>"},
		{member{}, holding("shop", "shop.test"), Options{}, "making it private needs 0.3.0"},
		{current, oldGateway, Options{}, "gateway g runs 0.2.0"},
		{current, oldGateway, Options{Hosts: []string{"auth.test"}}, "[auth.test] [] <nil>"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := senderFunc(func(string) (*response, error) { return &c.list, nil })
			d := &deployment{asker: asker{sender: s}, members: []member{c.member}}
			err := d.fitAddress(t.Context(), &Upload{Worker: "auth", PrefersPrivate: true}, &c.options)
			got := fmt.Sprint(c.options.Hosts, d.result.Warnings, err)
			if !strings.Contains(got, c.want) {
				t.Errorf("case %d: got %q, want %q", i, got, c.want)
			}
		})
	}
}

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
