package health

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestPublicServiceIsOneNote(t *testing.T) {
	c := Checkup{Checkup: ops.Checkup{Workers: &ops.WorkersStatus{Exposed: "auth"}}}
	var found []ops.Finding
	for _, x := range Diagnose(&Facts{Checkups: []Checkup{c, c}}).Findings {
		if strings.Contains(x.Problem, "auth is public") {
			found = append(found, x)
		}
	}
	if len(found) != 1 || !found[0].Note {
		t.Errorf("got %+v", found)
	}
}

func TestInsecureNodeIsOpenWhateverItAdvertises(t *testing.T) {
	for _, c := range []struct{ isInsecure, isEncrypted, want bool }{
		{false, false, false}, {true, false, true}, {true, true, false},
	} {
		node := ops.NodeStatus{ID: "a", Addr: "127.0.0.1:7420", State: "up", Encrypted: c.isEncrypted}
		f := &Facts{Status: ops.Status{Nodes: []ops.NodeStatus{node}},
			Checkups: []Checkup{{Node: "a", Checkup: ops.Checkup{Insecure: c.isInsecure}}}}
		if got := unencrypted(f); len(got) > 0 != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
