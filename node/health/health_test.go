package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/node/ops"
)

// cluster returns healthy nodes with IDs of one letter.
func cluster(ids string) *Facts {
	f := &Facts{Status: ops.Status{Shards: 64, Replicas: 3}}
	for _, id := range strings.Split(ids, "") {
		f.Status.Nodes = append(f.Status.Nodes,
			ops.NodeStatus{ID: id, Addr: "127.0.0.1:1", State: "up"})
		f.Checkups = append(f.Checkups, Checkup{Node: id})
	}
	return f
}

func only(t *testing.T, f *Facts) ops.Finding {
	t.Helper()
	h := Diagnose(f)
	if len(h.Findings) != 1 || h.OK {
		t.Fatalf("want one problem: %+v", h)
	}
	return h.Findings[0]
}

func TestEqualProblemsAreOneFinding(t *testing.T) {
	for _, c := range []struct {
		harm                 func(f *Facts, i int, id string) // to nodes a and b
		text, nodes, objects string
	}{
		{func(f *Facts, i int, _ string) { f.Status.Nodes[i].State = "dead" },
			"nodes a at 127.0.0.1:1, b at 127.0.0.1:1 do not answer", "a b", ""},
		{func(f *Facts, i int, _ string) { f.Status.Nodes[i].Certificate = "expired" },
			"nodes a, b: its certificate expired", "a b", ""},
		{func(f *Facts, i int, _ string) { f.Checkups[i].Unreached = []string{"e"} },
			"nodes a, b do not reach node e", "a b e", ""},
		{func(f *Facts, i int, id string) {
			f.Checkups[i].Notices = []string{"a step fails (first seen in Cart/" + id + ")"}
		}, "nodes a, b: a step fails (first seen in Cart/a, Cart/b)", "a b", "Cart/a Cart/b"},
		{func(f *Facts, i int, id string) {
			f.Checkups[i].DroppedAlarms = []ops.DroppedAlarm{{Object: "Job/" + id}}
		}, "alarms of Job/a, Job/b were dropped", "a b", "Job/a Job/b"},
		{func(f *Facts, _ int, id string) {
			for i := range 6 {
				f.Status.Halted = append(f.Status.Halted,
					ops.HaltedReplica{Node: "c", Group: id + string(rune('0'+i)), Cause: id})
			}
		}, "b3 and 2 more have halted; the first: a", "c", ""},
		{func(f *Facts, _ int, id string) {
			f.Status.Refused = append(f.Status.Refused,
				ops.RefusedMessages{From: "c", By: id, Refused: 2})
		}, "node c sent 4 inconsistent messages to nodes a, b", "c", ""},
		{func(f *Facts, _ int, id string) {
			f.Status.Quarantined = append(f.Status.Quarantined,
				ops.Quarantined{Object: "Job/100%s" + id, Method: "Run"})
		}, "objects Job/100%sa, Job/100%sb do not run", "", "Job/100%sa Job/100%sb"},
	} {
		f := cluster("abcde")
		c.harm(f, 0, "a")
		c.harm(f, 1, "b")
		if x := only(t, f); !strings.Contains(x.Problem, c.text) ||
			strings.Join(x.Nodes, " ") != c.nodes || strings.Join(x.Objects, " ") != c.objects {
			t.Errorf("%+v, want %q", x, c.text)
		}
	}
}

func TestAdviceForAQuarantineFitsTheClass(t *testing.T) {
	for object, want := range map[string]string{"Job/a": "fix the method and deploy",
		"RingfenceQueue/a": "fix the Worker's handler", "RingfenceD1/a": "smaller requests"} {
		f := cluster("abc")
		f.Status.Quarantined = []ops.Quarantined{{Object: object, Method: "Run"}}
		if x := only(t, f); !strings.Contains(x.Advice, want) {
			t.Errorf("%+v, want %q", x, want)
		}
	}
}

// TestAdviceForADeadNode: nothing is promised that the cluster cannot do.
func TestAdviceForADeadNode(t *testing.T) {
	for ids, want := range map[string]string{"ab": "majority is lost",
		"abc": "too few nodes are left", "abcd": "the cluster will replace it"} {
		f := cluster(ids)
		f.Status.Nodes[1].State = "dead"
		if x := only(t, f); !strings.Contains(x.Advice, want) {
			t.Errorf("one of %d nodes is dead: %+v, want %q", len(ids), x, want)
		}
	}
}

func TestUpdateNamesTheOlderNodes(t *testing.T) {
	lacks := []ops.ClassDifference{{Class: "Cart", Nodes: []build.NodeClass{
		{Node: "a"}, {Node: "b", Lacks: []string{"Sum"}}, {Node: "c"}}}}
	for name, c := range map[string]struct {
		builds      [3]string
		uptimes     [3]time.Duration
		differences []ops.ClassDifference
		old         []string
	}{
		"one is updated": {[3]string{"1", "2", "1"}, [3]time.Duration{90, 5, 90}, nil,
			[]string{"a", "c"}},
		"an old one has restarted": {[3]string{"1", "2", "1"}, [3]time.Duration{90, 5, 1}, nil,
			[]string{"a", "c"}},
		"from 0.1.0": {[3]string{"1", "2", "2"}, [3]time.Duration{0, 50, 5}, nil, []string{"a"}},
		"no versions, and a method is removed": {[3]string{}, [3]time.Duration{90, 5, 90}, lacks,
			[]string{"a", "c"}},
		"all of 0.1.0, with a new method": {[3]string{}, [3]time.Duration{}, lacks, []string{"b"}},
		"all of 0.1.0, and no clue":       {[3]string{"1", "2", "1"}, [3]time.Duration{}, nil, nil},
	} {
		f := cluster("abc")
		f.Status.Differences = c.differences
		for i := range 3 {
			f.Status.Nodes[i].Build, f.Checkups[i].Uptime = c.builds[i], c.uptimes[i]
		}
		if x := only(t, f); x.Cause != "mixed-builds" || !slices.Equal(x.Nodes, c.old) {
			t.Errorf("%s: %+v, want %v", name, x, c.old)
		}
	}
}

func TestCertificateIsNamedOnceWithItsRemedy(t *testing.T) {
	f := cluster("a")
	f.Status.Nodes[0].Certificate = "expires soon"
	f.Checkups[0].Certificates = []ops.Certificate{{Kind: "own"},
		{Kind: "authority", Expiring: "expires soon"}}
	if x := only(t, f); !strings.Contains(x.Problem, "authority") ||
		!strings.Contains(x.Advice, "--renew") {
		t.Errorf("%+v", x)
	}
}

func TestAFarClockIsNamed(t *testing.T) {
	f := cluster("abc")
	f.Checkups[1].ClockIsFar = true
	if x := only(t, f); x.Cause != "clocks" || !slices.Equal(x.Nodes, []string{"b"}) ||
		!strings.Contains(x.Problem, "do not expire") {
		t.Errorf("%+v", x)
	}
}
