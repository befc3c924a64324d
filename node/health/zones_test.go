package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestZones(t *testing.T) {
	for _, c := range []struct {
		nodes    string // a letter is a zone; without one: ' ' is up, '?' is dead, '>' is leaving
		replicas int
		want     []string
	}{
		{"   ", 3, nil},
		{"aaa", 3, nil},
		{"aabbcc", 3, nil},
		{"aabbcc", 5, nil},
		{"abc>", 3, nil},
		{"ab?", 3, nil},
		{"ab ", 3, []string{"node n2 has no zone"}},
		{"aabb", 3, []string{"two zones (a, b)"}},
		{"aab", 3, []string{"two zones", "unequal"}},
		{"aabc", 3, []string{"(2 in a, 1 in b, 1 in c): each zone holds all data"}},
		{"aabcd", 3, []string{"1 in d): the nodes of small zones"}},
		{"aaabc", 5, []string{"one zone has 3 of a shard's 5 replicas", "unequal"}},
		{"aabbcc", 4, []string{"one zone has 2 of a shard's 4 replicas"}},
		{"abc", 1, []string{"one zone has 1 of a shard's 1 replicas"}},
	} {
		f := &Facts{Status: ops.Status{Replicas: c.replicas}}
		for i, letter := range c.nodes {
			n := ops.NodeStatus{ID: fmt.Sprint("n", i),
				State: map[rune]string{' ': "up", '?': "dead", '>': "leaving"}[letter]}
			if n.State == "" {
				n.State, n.Zone = "up", string(letter)
			}
			f.Status.Nodes = append(f.Status.Nodes, n)
		}
		var got []ops.Finding
		for _, x := range Diagnose(f).Findings {
			if x.Cause == "zones" {
				got = append(got, x)
			}
		}
		if len(got) != len(c.want) {
			t.Errorf("%+v: %+v", c, got)
			continue
		}
		for i, x := range got {
			if !strings.Contains(x.Problem, c.want[i]) || x.Advice == "" || !x.Note {
				t.Errorf("%+v: %+v", c, x)
			}
		}
	}
}
