package deploy

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestMarkOfOldIDsOutlivesDeployments(t *testing.T) {
	var table plan.Table
	mark := plan.Names{OldIDs: []string{"Page"}}
	if err := table.Adopt(mark); err != nil {
		t.Fatal(err)
	}
	p, err := table.Announce(&plan.Change{ID: "one", Kind: plan.KindDeploy, Worker: "wiki",
		Code: &plan.Code{Manifest: strings.Repeat("a", 64), Percent: 100,
			Exports: []string{"Page", "User"}, Bindings: map[string]string{"P": "Page", "U": "User"}}})
	if err == nil {
		_, err = table.Switch("one")
	}
	if head := table.Head; err != nil || table.Adopt(mark) != nil ||
		table.Head.Revision != head.Revision {
		t.Fatalf("got %v, and %+v after %+v", err, table.Head, head)
	}
	if c := classesOf(&p.Worker.Versions[0], table.Names); !c["Page"].OldIDs || c["User"].OldIDs {
		t.Errorf("the classes are %+v", c)
	}
}
