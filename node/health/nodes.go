package health

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

func unchecked(f *Facts) []ops.Finding {
	if f.Unchecked != "" {
		return []ops.Finding{{Problem: "cannot check the cluster: " + f.Unchecked}}
	}

	var g groups
	for _, c := range f.Refusals() {
		g.add("the check was refused: "+c.Refusal, c.Node)
	}
	all := g.byNodes()
	for i := range all {
		all[i].Advice = "if rights are missing, use a reader's token or certificate; otherwise " +
			"see /readyz and the log of that node"
	}
	return all
}

// Refusals returns the checkups that were refused, except for members that are down.
func (f *Facts) Refusals() (all []Checkup) {
	for _, c := range f.Checkups {
		if c.Refusal != "" && !slices.Contains(f.Silent(), c.Node) {
			all = append(all, c)
		}
	}
	return all
}

// lacksShardMajority reports whether the silent members have stopped a group. No member of such a
// group can be replaced or removed.
func (f *Facts) lacksShardMajority() bool { return len(f.Status.WithoutMajority) > 0 }

func noMajority(f *Facts) []ops.Finding {
	s := &f.Status
	if s.Unowned == 0 || f.lacksOnlyLateNodes() {
		return nil
	}
	text := fmt.Sprintf("%d of %d shards have no owner, so calls to their objects wait",
		s.Unowned, s.Shards)
	var shards []string
	for _, id := range s.UnownedShards {
		shards = append(shards, strconv.Itoa(id))
	}
	if len(shards) > 0 {
		text += ": " + list(shards)
	}
	return []ops.Finding{{Problem: text}}
}

func nodesDown(f *Facts) []ops.Finding {
	var ids []string
	late, down := f.listLateNodes(), 0
	for _, n := range f.Status.Nodes {
		if silent(n) && !slices.Contains(late, n.ID) {
			down++
			if !n.Reports && !f.isDisplaced(n.ID) && f.findSuccessor(n) == "" &&
				!f.isBeyondAStart(n.ID) {
				ids = append(ids, n.ID)
			}
		}
	}
	others := append(findUnreachableNodes(f), findReplacedNodes(f)...)
	if len(ids) == 0 {
		return others
	}
	it := pick(ids, "it", "them")
	advice := "start " + it + " again"
	switch all := len(f.Status.Nodes); {
	case 2*(all-down) <= all: // no node can join without a majority
		advice += "; if the majority is lost for good, restore --survivors makes a new cluster " +
			"from the directories that are left"
	case f.lacksShardMajority():
		advice += ", and delete no data: shards lack a majority, so the cluster cannot replace " +
			it + "; to shrink a cluster, use leave; if the data is lost for good, " +
			"restore --survivors makes a new cluster from the directories that are left"
	case all-down >= f.Status.Replicas:
		advice += ", or the cluster will replace " + it + "; the command remove does that at once"
	default:
		advice += ", or let another node join: too few nodes are left to replace " + it
	}
	return append(others, ops.Finding{Advice: advice, Nodes: ids,
		Problem: nodes(f.listPlaces(ids)) + pick(ids, " does", " do") + " not answer"})
}

// findUnreachableNodes finds the members that do not answer, although they report. The cluster
// never replaces them, and remove refuses while they run.
func findUnreachableNodes(f *Facts) (all []ops.Finding) {
	for _, n := range f.Status.Nodes {
		if n.Reports && !slices.Contains(f.listLateNodes(), n.ID) {
			all = append(all, ops.Finding{Nodes: []string{n.ID},
				Problem: fmt.Sprintf("node %s at %s does not answer, although it runs and reaches "+
					"the others", n.ID, n.Addr),
				Advice: fmt.Sprintf("open %s and the node's --gossip port in the firewall; if "+
					"that address is wrong, restart the node with the right --advertise-listen; "+
					"to give it up, stop it, and then run remove %s", n.Addr, n.ID)})
		}
	}
	return all
}

func disks(f *Facts) []ops.Finding {
	var g groups
	for _, n := range f.Status.Nodes {
		if n.Disk != "" {
			g.add(n.Disk, n.ID)
		}
	}
	return g.byNodes()
}

// halted has one finding for each node: a broken disk halts all its replicas, each with a text of
// its own.
func halted(f *Facts) (all []ops.Finding) {
	var g groups
	first := map[string]string{}
	for _, h := range f.Status.Halted {
		g.add(h.Node, h.Group)
		if first[h.Node] == "" || isDivergence(h.Cause) {
			first[h.Node] = h.Cause
		}
	}
	for _, id := range g.keys {
		format := pick(g.values[id], "node %s: its replica of %s has halted: %s",
			"node %s: its replicas of %s have halted; the first: %s")
		x := ops.Finding{Nodes: []string{id},
			Problem: fmt.Sprintf(format, id, list(g.values[id]), first[id])}
		if strings.HasSuffix(first[id], "waits to be rebuilt") {
			x.Advice = "check its disk, and finish any update; then keep the other nodes running " +
				"until they have rebuilt it; if they are not a majority, restore --survivors " +
				"makes a new cluster"
		} else if isDivergence(first[id]) {
			x.Advice = "stop no other node; " + adviceOnDivergence
		} else if d := f.ownDamage(id); d != nil {
			x.Advice = AdviseOnDamage(d.Obstacle)
		}
		all = append(all, x)
	}
	return all
}

func isDivergence(cause string) bool {
	return strings.HasSuffix(cause, "its history differs from its leader's")
}

func impossibleMessages(f *Facts) (all []ops.Finding) {
	var g groups
	count := map[string]uint64{}
	for _, r := range f.Status.Refused {
		// The count outlasts the sender's removal, which is the remedy.
		isSender := func(n ops.NodeStatus) bool { return n.ID == r.From }
		if r.Refused > 0 && slices.ContainsFunc(f.Status.Nodes, isSender) {
			g.add(r.From, r.By)
			count[r.From] += r.Refused
		}
	}
	for _, from := range g.keys {
		all = append(all, ops.Finding{Nodes: []string{from},
			Problem: fmt.Sprintf("node %s sent %d inconsistent messages to %s", from, count[from],
				nodes(g.values[from]))})
	}
	return all
}

// unanswered finds the nodes that answer the node that gave the status, but not the observer.
func unanswered(f *Facts) []ops.Finding {
	var ids []string
	why, down := "", append(f.Silent(), f.listLateNodes()...)
	for _, c := range f.Checkups {
		if c.Failure != "" && !slices.Contains(down, c.Node) {
			ids = append(ids, c.Node)
			if why == "" {
				why = c.Failure
			}
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []ops.Finding{{Nodes: ids, Problem: nodes(ids) + pick(ids, " serves", " serve") +
		" others, but did not answer this check: " + why}}
}

func oneWay(f *Facts) (all []ops.Finding) {
	var g groups
	down := append(f.Silent(), f.listLateNodes()...)
	var aside []string
	for _, c := range f.Checkups {
		cuts := 0
		for _, to := range c.Unreached {
			if !slices.Contains(down, to) {
				g.add(to, c.Node)
				cuts++
			}
		}
		if c.CutOff && cuts > 0 {
			aside = append(aside, c.Node)
		} else if c.CutOff {
			all = append(all, ops.Finding{Nodes: []string{c.Node}, Advice: adviceToWait,
				Problem: "a link of node " + c.Node + " was broken a moment ago"})
		}
	}
	for _, to := range g.keys {
		from := g.values[to]
		text := fmt.Sprintf("%s %s not reach node %s, which others reach", nodes(from),
			pick(from, "does", "do"), to)
		for _, id := range from {
			if slices.Contains(aside, id) {
				text += ", so node " + id + " leaves its shards to them"
			}
		}
		all = append(all, ops.Finding{Nodes: append(slices.Clip(from), to), Problem: text})
	}
	return all
}

// Clocks that differ by more than clockDrift are wrong. An answer may take clockDoubt to arrive.
const (
	clockDrift = time.Second
	clockDoubt = time.Second
)

// extremes returns the checkups with the slowest and the fastest clock; nil if none has the time.
func (f *Facts) extremes() (slow, fast *Checkup) {
	for i := range f.Checkups {
		c := &f.Checkups[i]
		if c.Now.IsZero() {
			continue
		}
		if slow == nil || c.Ahead < slow.Ahead {
			slow = c
		}
		if fast == nil || c.Ahead > fast.Ahead {
			fast = c
		}
	}
	return slow, fast
}

// ClockOffset returns how far the fastest clock of a node is ahead of the slowest.
func (f *Facts) ClockOffset() time.Duration {
	if slow, fast := f.extremes(); slow != nil {
		return fast.Ahead - slow.Ahead
	}
	return 0
}

func clocks(f *Facts) []ops.Finding { return append(findDrift(f), findFarClocks(f)...) }

func findFarClocks(f *Facts) (all []ops.Finding) {
	for _, c := range f.Checkups {
		var text string
		switch {
		case c.ClockIsFar && c.ClockIsWrong:
			text = "is far from the members' median, so it leaves its shards to other nodes, " +
				"starts no due work, and its objects do not expire"
		case c.ClockIsFar:
			text = "is far from the members' median, so its objects do not expire"
		case c.ClockIsWrong:
			all = append(all, ops.Finding{Nodes: []string{c.Node}, Advice: adviceToWait,
				Problem: "the clock of node " + c.Node + " was wrong a moment ago"})
			continue
		default:
			continue
		}
		all = append(all, ops.Finding{Nodes: []string{c.Node},
			Problem: "the clock of node " + c.Node + " " + text})
	}
	return all
}

func findDrift(f *Facts) []ops.Finding {
	offset := f.ClockOffset()
	if offset <= clockDrift+clockDoubt {
		return nil
	}
	slow, fast := f.extremes()
	return []ops.Finding{{Nodes: []string{fast.Node, slow.Node},
		Problem: fmt.Sprintf("the clock of node %s is %v ahead of the clock of node %s",
			fast.Node, offset.Round(100*time.Millisecond), slow.Node)}}
}

// unencrypted finds the nodes without TLS that strangers can reach. The address alone does not tell,
// because a node may listen on more than it advertises.
func unencrypted(f *Facts) []ops.Finding {
	var ids, addrs []string
	for _, n := range f.Status.Nodes {
		// Encrypted is unknown for a silent node.
		if n.Encrypted || silent(n) || n.Addr == "" {
			continue
		}
		at, _ := netip.ParseAddrPort(n.Addr) // it may be a name
		isLocal := at.Addr().IsLoopback() || strings.HasPrefix(n.Addr, "localhost:")
		isInsecure := func(c Checkup) bool { return c.Node == n.ID && c.Insecure }
		if !isLocal || slices.ContainsFunc(f.Checkups, isInsecure) {
			ids, addrs = append(ids, n.ID), append(addrs, n.Addr)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []ops.Finding{{Nodes: ids, Problem: "the cluster is open: traffic to " + list(addrs) +
		" is not encrypted, and anyone who can connect can read and change all data"}}
}
