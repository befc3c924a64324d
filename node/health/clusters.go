package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// overlap is what all nodes say of one other cluster.
type overlap struct {
	ops.OtherCluster
	seeded   []string // the nodes whose --join leads there
	expected []string // the nodes at whose addresses it looks for its own
}

func (f *Facts) listOverlaps() (all []overlap) {
	for _, c := range f.Checkups {
		for _, other := range c.OtherClusters {
			i := slices.IndexFunc(all, func(o overlap) bool { return o.ID == other.ID })
			if i < 0 {
				i, all = len(all), append(all, overlap{OtherCluster: ops.OtherCluster{ID: other.ID}})
			}
			all[i].add(c.Node, other)
		}
	}
	return all
}

func (o *overlap) add(node string, other ops.OtherCluster) {
	o.Gossip, o.Join = cmp.Or(o.Gossip, other.Gossip), cmp.Or(o.Join, other.Join)
	for _, id := range other.Displaced {
		o.Displaced = with(o.Displaced, id)
	}
	for _, addr := range other.Seeds {
		o.Seeds, o.seeded = with(o.Seeds, addr), with(o.seeded, node)
	}
	if other.Expects {
		o.expected = with(o.expected, node)
	}
}

// isDisplaced reports whether another cluster answers at a member's address. Such a member is
// reported once, with that cause: starting the server again would not bring it back.
func (f *Facts) isDisplaced(id string) bool {
	return slices.ContainsFunc(f.listOverlaps(),
		func(o overlap) bool { return slices.Contains(o.Displaced, id) })
}

// listPlaces returns "ID at ADDRESS" for each of the members.
func (f *Facts) listPlaces(ids []string) (places []string) {
	for _, n := range f.Status.Nodes {
		if slices.Contains(ids, n.ID) {
			places = append(places, n.ID+" at "+n.Addr)
		}
	}
	return places
}

// anotherCluster precedes the ID in a finding.
const anotherCluster = "another cluster, "

func findOtherClusters(f *Facts) (all []ops.Finding) {
	for _, o := range f.listOverlaps() {
		x := ops.Finding{Problem: anotherCluster + o.ID + ", "}
		switch {
		case len(o.Displaced) > 0:
			x.Nodes = o.Displaced
			x.Problem += "answers in place of " + nodes(f.listPlaces(x.Nodes))
			x.Advice = "if that server belongs to this cluster, " + adviseJoining(o.Join) +
				"; either way, remove " + nodes(x.Nodes) +
				"; but if that cluster replaces this one, only stop this one"
		case len(o.expected) > 0:
			x.Nodes = o.expected
			x.Problem += "expects a node of its own in place of " + nodes(f.listPlaces(x.Nodes))
			x.Advice = "if this server belongs to that cluster, " + adviseJoining(o.Gossip) +
				"; otherwise remove its old node from that cluster, and restart the nodes there " +
				"without this address in --join"
		default:
			x.Nodes = o.seeded
			x.Problem += fmt.Sprintf("answers at %s, which is in --join of %s", list(o.Seeds),
				nodes(x.Nodes))
			x.Advice = "if that server belongs to this cluster, " + adviseJoining(o.Join) +
				"; otherwise take its address out of --join"
		}
		x.Problem += ": callers that reach both see different data"
		x.Advice = cmp.Or(f.adviseAfterLoss(o), x.Advice)
		all = append(all, x)
	}
	return all
}

func adviseJoining(addr string) string {
	return "export what it has, unless it has stopped by itself, and restart it with a new, empty " +
		"--data and --join " +
		cmp.Or(addr, "set to a member's --gossip address")
}

// adviseAfterLoss returns the advice for the cases in which the usual one would give up restored
// data, or could not work. Otherwise it returns "".
func (f *Facts) adviseAfterLoss(o overlap) string {
	if slices.ContainsFunc(f.Checkups, func(c Checkup) bool { return c.Restored }) {
		return "this cluster began with a restore: to keep it, stop the " +
			"nodes of that cluster, and start them with a new, empty --data and --join " +
			cmp.Or(o.Join, "set to a member's --gossip address") +
			"; if this is a test, run it at other addresses, and without --join"
	}
	if len(o.Displaced) > 0 && !f.hasMajority() {
		return "no node can --join this cluster without a majority: if that cluster replaces " +
			"this one, stop this one; otherwise stop that one, and start the members that still " +
			"have their data; if they are too few, run restore --survivors"
	}
	return ""
}

func (f *Facts) hasMajority() bool { return 2*len(f.Silent()) < len(f.Status.Nodes) }

// findReplacedNodes finds dead members at whose address a newer member serves.
func findReplacedNodes(f *Facts) (all []ops.Finding) {
	for _, n := range f.Status.Nodes {
		if successor := f.findSuccessor(n); successor != "" {
			all = append(all, ops.Finding{Nodes: []string{n.ID},
				Problem: fmt.Sprintf("node %s at %s does not answer, and node %s has its address",
					n.ID, n.Addr, successor),
				Advice: "if its disk is lost, run remove " + n.ID +
					", or wait until the cluster replaces it"})
		}
	}
	return all
}

// findSuccessor returns the member that shares its address with only the silent node of, or "".
func (f *Facts) findSuccessor(of ops.NodeStatus) string {
	// The command remove needs majorities, and refuses a node that reports.
	if !silent(of) || of.Reports || !f.hasMajority() || f.lacksShardMajority() {
		return ""
	}
	others := slices.DeleteFunc(slices.Clone(f.Status.Nodes),
		func(n ops.NodeStatus) bool { return n.ID == of.ID || n.Addr != of.Addr })
	if len(others) != 1 || silent(others[0]) {
		return ""
	}
	return others[0].ID
}
