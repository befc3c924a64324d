package pods

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

// cluster returns pods and their status. Each letter is one pod: u is up, l is leaving, x has left,
// d is a member that does not answer, f has a full disk, and n is not a member yet. After the last
// pod, g is a member whose pod is gone, and h one whose pod DNS still hides.
func cluster(letters string) ([]Pod, *ops.Status) {
	var all []Pod
	status := &ops.Status{Replicas: 3}
	for i, letter := range letters {
		p := Pod{Name: fmt.Sprint("pod", i), Ordinal: i, HasLeft: letter == 'x'}
		n := ops.NodeStatus{ID: fmt.Sprint("node", i), State: "up"}
		switch letter {
		case 'l':
			n.State = "leaving"
		case 'd', 'g':
			n.State = "dead"
		case 'f':
			n.Disk = "full"
		}

		if strings.ContainsRune("ulf", letter) {
			p.Node = n.ID
		}
		if letter != 'g' && letter != 'h' {
			all = append(all, p)
		}
		if letter != 'x' && letter != 'n' {
			status.Nodes = append(status.Nodes, n)
		}
	}

	if strings.Count(letters, "d")+strings.Count(letters, "g") > 1 {
		status.WithoutMajority = []string{"shard-1"}
	}
	return all, status
}

func TestNodesLeaveBeforeTheirPodsGo(t *testing.T) {
	for _, c := range []struct {
		pods string
		size int
		want string
	}{
		{"", 3, "{[] [] []}"},
		{"uuu", 3, "{[] [] []}"},
		{"uuu", 5, "{[] [] []}"},
		{"uuuuu", 0, "{[] [] []}"},
		{"udd", 3, "{[] [] []}"}, // the upgrade may be the cure
		{"duu", 5, "{[] [] []}"},
		{"uud", 3, "{[] [] []}"}, // a rollout has halted at its first pod
		{"uuunn", 3, "{[] [] []}"},
		{"uuuxx", 3, "{[] [] []}"},
		{"uuuuu", 3, "{[] [] [node3 node4]}"},
		{"uuulx", 3, "{[] [] [node3]}"},
		{"uuuxx", 5, "{[pod3 pod4] [] []}"},
		{"uuuxu", 4, "{[pod3] [] []}"},
		{"uuulu", 4, "{[] [{pod3 3 node3 false}] []}"},

		{"duu", 3, "the member node0 is down"},
		{"uuug", 3, "the member node3 is down"}, // a pod has lost its volume
		{"uuu", 2, "keep at least 3"},
		{"uuduu", 3, "only 2 of the 3 pods that stay"},
		{"uunuu", 3, "only 2 of the 3 pods that stay"},
		{"uufuu", 3, "the disk of node node2"},
		{"uuuud", 3, "the member node4 does not answer"},
		{"uuugg", 3, "set replicas to 5"},
		{"uuuhh", 3, "DNS does not list"},
		{"uuugg", 5, "{[] [] []}"},
	} {
		all, status := cluster(c.pods)
		plan, err := PlanScaling(c.size, all, status)
		got := fmt.Sprint(plan)
		if err != nil && len(plan.Leave) == 0 {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q to %d: got %s, want %s", c.pods, c.size, got, c.want)
		}
	}
}

func TestDeadMemberWithoutReplicasHoldsNoUpgrade(t *testing.T) {
	all, status := cluster("uuug")
	status.Tolerates = 1
	if _, err := PlanScaling(3, all, status); err != nil {
		t.Error(err)
	}
}

func TestSilentClusterMayBeUpgradedButNotShrunk(t *testing.T) {
	all, _ := cluster("ddddd")
	if _, err := PlanScaling(5, all, nil); err != nil {
		t.Errorf("the same size: %v", err)
	}
	if _, err := PlanScaling(3, all, nil); err == nil {
		t.Error("a smaller size is allowed")
	}
}
