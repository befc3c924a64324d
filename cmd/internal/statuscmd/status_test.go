//go:build slow

package statuscmd

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

func TestStatusNamesQuarantinedObjects(t *testing.T) {
	until := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	s := ops.Status{Nodes: []ops.NodeStatus{{ID: "a"}}, Quarantined: []ops.Quarantined{
		{Object: "Job/nightly", Method: "Alarm", Until: until},
		{Object: "Order/17", Method: "Pay", Until: until},
	}}
	var out strings.Builder
	if err := writeStatus(&out, &s, nil); err != nil {
		t.Fatal(err)
	}
	_, got, _ := strings.Cut(out.String(), "\n\n")
	const want = `QUARANTINED  UNTIL                 FATAL METHOD
Job/nightly  2030-01-02T03:04:05Z  Alarm
Order/17     2030-01-02T03:04:05Z  Pay
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestNameIsShownInItsCell: no object's name looks like another row of a status.
func TestNameIsShownInItsCell(t *testing.T) {
	s := ops.Status{Quarantined: []ops.Quarantined{{Object: "Job/a\nJob/b\tx", Method: "Do\nIt"}}}
	var b strings.Builder
	if err := writeStatus(&b, &s, nil); err != nil || strings.Contains(b.String(), "\nJob/b") ||
		strings.Contains(b.String(), "\nIt") {
		t.Errorf("%v\n%s", err, b.String())
	}
}

func TestStatusWarnsOfCertificates(t *testing.T) {
	s := &ops.Status{Nodes: []ops.NodeStatus{
		{ID: "a", Addr: "10.0.0.1:7420", State: "up", Encrypted: true,
			Certificate: "expires in 13 days"},
		{ID: "b", Addr: "10.0.0.2:7420", State: "up"},
		{ID: "c", Addr: "127.0.0.1:7420", State: "up"},
		{ID: "d", Addr: "10.0.0.4:7420", State: "dead"},
	}}
	var b strings.Builder
	if err := writeStatus(&b, s, nil); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"node a: its certificate expires in 13 days\n",
		"the cluster is open: traffic to 10.0.0.2:7420 is not encrypted"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the status lacks %q:\n%s", want, b.String())
		}
	}
}

func TestStatusShowsZones(t *testing.T) {
	s := &ops.Status{Tolerates: 1, ToleratesZones: 1,
		Nodes: []ops.NodeStatus{{ID: "1", Zone: "west", Build: "v1"}, {ID: "2", Build: "v2"}}}
	text := func() string {
		var b strings.Builder
		if err := writeStatus(&b, s, &ops.Health{OK: true}); err != nil {
			t.Fatal(err)
		}
		return strings.Join(strings.Fields(b.String()), " ")
	}
	for _, want := range []string{"tolerates 1 tolerates_zones 1", "OWNED ZONE BUILD", "0 west v1",
		"0 - v2"} {
		if !strings.Contains(text(), want) {
			t.Errorf("no %q in %s", want, text())
		}
	}
	s.Nodes[0].Zone = ""
	if strings.Contains(strings.ToLower(text()), "zone") {
		t.Errorf("without zones: %s", text())
	}
}

func TestStatusShowsTheNameAndWhoLacksIt(t *testing.T) {
	s := &ops.Status{ClusterName: "shop", Nodes: []ops.NodeStatus{
		{ID: "1", State: "up", ClusterName: "shop"},
		{ID: "2", State: "up", ClusterName: "store"},
		{ID: "3", State: "up"},
		{ID: "4", State: "dead"},
	}}
	var b strings.Builder
	if err := writeStatus(&b, s, &ops.Health{OK: true}); err != nil {
		t.Fatal(err)
	}

	want := "  name shop\nnode 2 has --cluster-name store\nnode 3 has no --cluster-name\nID"
	if !strings.Contains(b.String(), want) {
		t.Errorf("the status lacks %q:\n%s", want, b.String())
	}
}

func TestStatusNamesFullDisks(t *testing.T) {
	var out strings.Builder
	s := ops.Status{Nodes: []ops.NodeStatus{{ID: "1f", Disk: "the disk is nearly full"},
		{ID: "2e"}}}
	if err := writeStatus(&out, &s, nil); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "node 1f: the disk is nearly full\n") ||
		strings.Contains(out.String(), "node 2e:") {
		t.Errorf("status prints\n%s", out.String())
	}
}

func TestStatusShowsARebalancing(t *testing.T) {
	for seconds, left := range map[int]string{0: "time left unknown", 90: "about 1m30s left"} {
		var out strings.Builder
		err := writeStatus(&out, &ops.Status{Rebalancing: &ops.Rebalancing{SecondsLeft: seconds,
			Replicas:  ops.MoveCount{Done: 12, Total: 48},
			HandOvers: ops.MoveCount{Done: 4, Total: 16}}}, nil)
		want := "\nrebalancing: 12 of 48 replicas, 4 of 16 hand-overs, " + left + "\n"
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("want %q, got %v:\n%s", want, err, &out)
		}
	}
}
