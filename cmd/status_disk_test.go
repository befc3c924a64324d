package cmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node"
)

func TestStatusNamesFullDisks(t *testing.T) {
	var out strings.Builder
	s := node.Status{Nodes: []node.NodeStatus{{ID: "1f", Disk: "the disk is nearly full"},
		{ID: "2e"}}}
	if err := writeStatus(&out, &s, nil); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "node 1f: the disk is nearly full\n") ||
		strings.Contains(out.String(), "node 2e:") {
		t.Errorf("status prints\n%s", out.String())
	}
}
