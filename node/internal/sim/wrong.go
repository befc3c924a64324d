package sim

import (
	"math"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// One node has a bug, so some of its messages are wrong. The others must go on and lose nothing
// that a majority has acknowledged. The wrong messages are of a kind that can be recognized.
// Members are trusted: Raft believes one that acknowledges entries which exist and which it has not
// stored.

// wrongShare is the share of wrong messages from that node.
const wrongShare = 0.1

// sendsWrong reports whether the node's next message is wrong.
func (w *world) sendsWrong(n *node) bool {
	if !w.on.Has(wrongMember) || n.id != int(w.cfg.Seed%3) || w.quiet() || !w.chance(wrongShare) {
		return false
	}
	w.count(wrongMember)
	return true
}

// tooLarge returns a number that is too large to be true.
func (w *world) tooLarge() uint64 {
	return []uint64{math.MaxUint64, math.MaxUint64 - 1, 1 << 63, 1 << 52}[w.pick(4)]
}

// spoil changes one value of a message or a ping.
func (w *world) spoil(p packet) packet {
	if p.Message == nil {
		if w.chance(0.5) {
			p.ping.Term = w.tooLarge()
		} else {
			p.ping.Number = w.tooLarge()
		}
		return p
	}
	m := proto.Clone(p.Message).(*raftpb.Message)
	entries := m.GetEntries()
	switch w.pick(6) {
	case 0:
		m.Term = new(w.tooLarge())
	case 1:
		m.Term = nil
	case 2:
		m.Index = new(w.tooLarge())
	case 3:
		m.Commit = new(w.tooLarge())
	case 4:
		m.LogTerm = new(w.tooLarge())
	case 5:
		if len(entries) < 2 {
			m.Index = new(w.tooLarge())
		} else {
			m.Entries = slices.Delete(slices.Clone(entries), 0, 1)
		}
	}
	return packet{Message: m}
}

// spoilSnapshot gives a snapshot an impossible index, or a fence older than the receiver's.
func (w *world) spoilSnapshot(p packet) packet {
	m := proto.Clone(p.Message).(*raftpb.Message)
	s := m.GetSnapshot()
	have := w.nodes[w.nodeOf(m.GetTo())].disk.cur[w.groupOf(m.GetTo())]
	_, payload, err := group.SplitSnapshotData(s.GetData())
	if have == nil || have.fence.Token == 0 || err != nil || w.chance(0.3) {
		s.Metadata.Index = new(w.tooLarge())
	} else {
		s.Data = group.SnapshotData(shard.Fence{Token: have.fence.Token - 1}, payload)
	}
	return packet{Message: m}
}

// spoilRing returns a wrong ring: of another cluster, of an impossible epoch, or without the node
// that asks.
func (w *world) spoilRing(r *ring.Ring, asks *node) *ring.Ring {
	members, cluster := slices.Clone(r.Members()), r.Cluster()
	switch w.pick(3) {
	case 0:
		return r.After(ring.Epoch(w.tooLarge()) - 1)
	case 1:
		cluster[0]++
	default:
		members = slices.DeleteFunc(members, func(m ring.Member) bool { return m.ID == asks.name })
	}
	wrong, err := ring.First(cluster, members, r.Shards(), 1)
	if err != nil {
		return r
	}
	return wrong.After(r.Epoch())
}

// accepts reports whether a node accepts a ring from another node. If the ring does not contain the
// node itself, the node refuses it and asks the sequencer.
func (n *node) accepts(r *ring.Ring) bool {
	known := n.ring
	if known == nil {
		known = n.w.first // a node that is no founder has had a ring since it joined
	}
	if known.WhyImplausible(r) != "" {
		return false
	}
	_, member := r.Member(n.name)
	if !member && n.ring != nil {
		n.report()
	}
	return member
}

// spoilReport makes a member report on a group of which it has no replica, or with an impossible
// term. Members with a replica are believed.
func (w *world) spoilReport(n *node, rep *ring.Report) {
	g := ring.GroupID(w.pick(w.groups))
	wrong := ring.GroupReport{
		Group: g,
		Term:  1 + uint64(w.pick(100)),
		Facts: ring.GroupFacts{Epoch: rep.Epoch, Leader: n.name},
	}
	if now, _ := w.newest.Group(g); onNode(now, n.name) || n.reps[g] != nil {
		wrong.Term = w.tooLarge()
	}
	a, _ := n.ring.Group(g)
	for _, r := range a.Replicas {
		if w.chance(0.5) {
			wrong.Facts.Voters = append(wrong.Facts.Voters, r.ID)
		}
		if w.chance(0.5) {
			wrong.Facts.Filled, wrong.Facts.Active = append(
				wrong.Facts.Filled, r.ID,
			), append(
				wrong.Facts.Active, r.ID,
			)
		}
	}
	rep.Groups = append(rep.Groups, wrong)
	if w.chance(0.2) {
		rep.Epoch = ring.Epoch(w.tooLarge())
	}
}

// departed reports whether a group has removed its replica here, as far as this node can tell.
func (n *node) departed(g int) bool {
	if !n.w.on.Has(wrongMember) {
		// rings are correct, and a ring drops a replica only after its group has removed it
		return true
	}
	img := n.disk.cur[g]
	said := []replica.Configuration{replica.NewConfiguration(replicaID(img.rid), img.conf)}
	a, _ := n.ring.Group(ring.GroupID(g))
	for _, r := range a.Replicas {
		o := n.w.nodes[n.w.nodeOf(uint64(r.ID))]
		if x := o.disk.cur[g]; o != n && o.up && !o.paused && n.w.linked(n.id, o.id) && x != nil &&
			x.rid == uint64(r.ID) {
			said = append(said, replica.NewConfiguration(r.ID, x.conf))
		}
	}
	return replica.Departed(replicaID(img.rid), said)
}
