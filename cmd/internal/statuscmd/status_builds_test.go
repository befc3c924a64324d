//go:build slow

package statuscmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestStatusShowsBuildsThatDiffer(t *testing.T) {
	s := ops.Status{
		Nodes: []ops.NodeStatus{{ID: "a", Build: "v1.0.0"}, {ID: "b", Build: "v1.1.0"}},
		Differences: []ops.ClassDifference{
			{Class: "Cart", Nodes: []ops.NodeClass{{Node: "a", Lacks: []string{"Sum", "Total"}},
				{Node: "b", State: 1}}},
			{Class: "Note", Nodes: []ops.NodeClass{{Node: "a", Missing: true}, {Node: "b"}}},
		},
	}
	var out strings.Builder
	if err := writeStatus(&out, &s, nil); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"OWNED  BUILD\n", "0      v1.1.0\n", `
CLASS  NODE  STATE VERSION  LACKS
Cart   a     0              Sum, Total
Cart   b     1              
Note   a     0              the class
Note   b     0              
`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want\n%s\nin\n%s", want, out.String())
		}
	}
}
