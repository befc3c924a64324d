package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestMarkOfOldIDsOutlivesDeployments(t *testing.T) {
	var table plan.Table
	mark := plan.Names{OldIDs: []string{"Page"}}
	if err := table.Adopt(mark); err != nil || checkReadable(&table, 0) == nil {
		t.Fatalf("got %v and format %d", err, table.Head.Format)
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

func TestOldIDsAreRefusedBesideAnOldNode(t *testing.T) {
	s := senderFunc(func(string) (*response, error) {
		return &response{Members: []member{{Addr: "a", Workers: true}}}, nil
	})
	_, err := AcceptOldIDs(t.Context(), s, []string{"Page"})
	if !strings.Contains(fmt.Sprint(err), "at a runs 0.2.0") {
		t.Errorf("got %v", err)
	}
}
