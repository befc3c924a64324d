package cmd

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node"
)

// TestDiagnose has a cluster for each cause that doctor names, and one without any.
func TestDiagnose(t *testing.T) {
	healthy := func() (*node.Status, []examined) {
		s := &node.Status{Shards: 8}
		for _, id := range []string{"a", "b", "c"} {
			s.Nodes = append(s.Nodes, node.NodeStatus{ID: id, Addr: "127.0.0.1:1", State: "up",
				Version: "1"})
		}
		return s, []examined{{id: "a"}, {id: "b"}, {id: "c"}}
	}
	for cause, harm := range map[string]func(*node.Status, []examined){
		"": func(*node.Status, []examined) {},
		"no-majority": func(s *node.Status, _ []examined) {
			s.Unowned, s.UnownedShards = 1, []int{3}
		},
		"node-down": func(s *node.Status, x []examined) {
			s.Nodes[1].State, x[1].err, x[0].Unreached = "dead", errors.New("silent"), []string{"b"}
		},
		"disk": func(s *node.Status, _ []examined) {
			s.Nodes[1].Disk = "the disk has not finished a write for 9s"
		},
		"halted": func(s *node.Status, _ []examined) {
			s.Halted = []node.HaltedReplica{{Group: "shard-1", Node: "a"}}
		},
		"impossible-messages": func(s *node.Status, _ []examined) {
			s.Refused = []node.RefusedMessages{{From: "a", By: "b", Refused: 1}}
		},
		"certificate": func(s *node.Status, _ []examined) {
			s.Nodes[1].Certificate = "expires in 3 days"
		},
		"one-way": func(_ *node.Status, x []examined) { x[0].Unreached = []string{"b"} },
		"silent":  func(_ *node.Status, x []examined) { x[1].err = errors.New("no route to host") },
		"clocks":  func(_ *node.Status, x []examined) { x[1].ahead = -time.Minute },
		"import": func(_ *node.Status, x []examined) {
			x[0].AwaitsImport, x[1].AwaitsImport = "Cart/a", "Cart/b"
		},
		"class": func(_ *node.Status, x []examined) { x[0].Notices = []string{"a step differs"} },
		"hot-object": func(_ *node.Status, x []examined) {
			x[1].Hot = []node.Hot{{Object: "Counter/x", Refused: 50}}
		},
		"quarantined": func(s *node.Status, _ []examined) {
			s.Quarantined = []node.Quarantined{{Object: "Job/x"}}
		},
		"mixed-builds": func(s *node.Status, _ []examined) { s.Nodes[2].Version = "2" },
		"unencrypted":  func(s *node.Status, _ []examined) { s.Nodes[2].Addr = "10.0.0.1:7420" },
	} {
		s, x := healthy()
		harm(s, x)
		got := diagnose(s, x)
		switch {
		case cause == "" && len(got) == 0 && got != nil: // in JSON, no finding is a list, too
		case len(got) != 1 || got[0].Cause != cause || got[0].Advice == "" ||
			got[0].Note != (cause == "unencrypted"):
			t.Errorf("%s: %+v", cause, got)
		}
	}
}

// TestAdviceForADeadNode: nothing is promised that the cluster cannot do.
func TestAdviceForADeadNode(t *testing.T) {
	for nodes, want := range map[int]string{3: "too few nodes are left",
		4: "the cluster will replace it"} {
		s := node.Status{Shards: 8, Replicas: 3, Nodes: make([]node.NodeStatus, nodes)}
		s.Nodes[1].State = "dead"
		if got := diagnose(&s, nil); len(got) != 1 || !strings.Contains(got[0].Advice, want) {
			t.Errorf("one of %d nodes is dead: %+v, want %q", nodes, got, want)
		}
	}
}

// TestDoctor: the exit code says whether something is wrong. What is found may depend on how busy
// the machine is.
func TestDoctor(t *testing.T) {
	c := sharedCluster.get(t)
	o := runProgram(t, "doctor", "--json", "--server", c.server())
	var d diagnosis
	if err := json.Unmarshal([]byte(o.stdout), &d); err != nil || d.OK != (o.code == 0) {
		t.Errorf("exit code %d, %v\n%s%s", o.code, err, o.stdout, o.stderr)
	}
}
