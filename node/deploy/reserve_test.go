package deploy

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestReservedClassGoesOnlyToItsWorker(t *testing.T) {
	var table plan.Table
	code := &plan.Code{Manifest: strings.Repeat("a", 64), Percent: 100, Exports: []string{"Page"},
		Migrations: []plan.Migration{{Tag: "1", New: []string{"Page", "Draft"}},
			{Tag: "2", Deleted: []string{"Page"}},
			{Tag: "3", Renamed: map[string]string{"Draft": "Page"}}}}
	announce := func(worker string) *plan.Pending {
		p, err := table.Announce(&plan.Change{ID: worker, Kind: plan.KindDeploy, Worker: worker,
			Code: code})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}

	announce("staging")
	for _, worker := range []string{"wiki", "blog", "wiki"} {
		if err := table.Reserve(worker, code, []byte(worker)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := table.Switch("staging"); !errors.Is(err, plan.ErrOvertaken) {
		t.Errorf("a deployment from before the reservation: got %v", err)
	}
	if c := table.Redacted().Names.Reservations()["Page"]; c.Worker != "wiki" || len(c.Secret) > 0 {
		t.Errorf("a list shows %+v", c)
	}
	if table.Adopt(plan.Names{Classes: map[string]plan.Class{"Page": {Worker: "x"}}}) == nil {
		t.Error("an import has taken the class")
	}

	reserved := table.Names.Reservations()
	for worker, name := range map[string]string{"wiki": "Page", "blog": "blog_Page",
		"staging": "staging_Page"} {
		c := announce(worker).Names.Classes[name]
		if c.Worker != worker || worker != "staging" && !bytes.Equal(c.Secret, reserved[name].Secret) {
			t.Errorf("%s is %+v", name, c)
		}
	}
}
