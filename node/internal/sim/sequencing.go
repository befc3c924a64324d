package sim

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// sequencing is the sequencer on the system shard's owner, under one token: the real machine, and
// the loop that commits its rings.
type sequencing struct {
	r        *rep
	token    shard.Token
	q        *ring.Sequencer
	next     *ring.Ring // the ring that batch commit is committing
	commit   uint64
	posted   uint64 // number of the newest batch
	requests []changeRequest
	serving  *changeRequest // the request that next serves
}

// changeRequest is a requested change of the ring. done is called with the committed ring that
// contains it, or never if the change fails.
type changeRequest struct {
	make func(*ring.Ring, *ring.Facts) (*ring.Ring, error)
	done func(*ring.Ring)

	dismisses ring.NodeID // the node of a leave or remove
}

// A run is short, so members are given up sooner than in production.
var sequencerConfig = ring.SequencerConfig{Alive: time.Second, ReplaceAfter: 4 * time.Second,
	Plan: ring.PlanConfig{Damp: 4 * time.Second, Adopt: 1500 * time.Millisecond}}

// sequence handles the system group's events in order.
func (n *node) sequence(r *rep, e *group.Event) {
	w := n.w
	s := n.seq
	switch {
	case e.Kind == group.EventOpened:
		w.checkOpened(r, e.Token)
		n.seq = &sequencing{r: r, token: e.Token, q: ring.NewSequencer(sequencerConfig)}
		n.seq.read()
		n.seq.decideLater()
		if w.backup != nil {
			(&writer{s: n.seq, w: w, inc: n.inc}).rest(0)
		}
	case s == nil || s.token != e.Token:
	case e.Kind == group.EventLost:
		n.seq = nil
	case e.Kind == group.EventApplied && s.commit != 0 && e.Pos >= s.commit:
		s.committed()
	}
}

// read reads the committed ring from the system shard. If there is none yet, a founder proposes the
// first one.
func (s *sequencing) read() {
	if b, ok := s.r.kv()[string(ringKey)]; ok {
		r, err := ring.Decode([]byte(b))
		if err != nil {
			s.r.n.w.fail("I8 one ring per epoch",
				"the system shard holds a ring that cannot be read: %v", err)
			return
		}
		if !mutant.has(listUnread) {
			s.q.SetReplaced(decodeIDs(s.r.kv()[string(replacedKey)]))
		}
		s.q.Committed(s.r.n.clock(), r)
		s.publish(r)
		return
	}
	if s.r.n.founder {
		s.put(ring.LevelOwners(s.r.n.w.first))
	}
}

func (s *sequencing) committed() {
	r := s.next
	s.next, s.commit = nil, 0
	s.q.Committed(s.r.n.clock(), r)
	if c := s.serving; c != nil {
		s.serving = nil
		if c.done != nil {
			c.done(r)
		}
	}
	s.publish(r)
}

// publish passes the ring to the node. It does so in a later event, because a group's events must
// not call the node's other parts.
func (s *sequencing) publish(r *ring.Ring) {
	n := s.r.n
	inc := n.inc
	n.w.after(0, func() { n.do(inc, func() { n.adopt(r) }) })
}

// decideLater runs decide a few times a second, as long as the token is valid.
func (s *sequencing) decideLater() {
	n := s.r.n
	inc := n.inc
	n.w.after(n.w.between(50*time.Millisecond, 200*time.Millisecond), func() {
		if n.inc != inc || n.seq != s {
			return
		}
		s.decideLater()
		n.do(inc, func() {
			if n.seq == s && s.next == nil && s.q.Current() != nil {
				s.decide()
				n.drain(s.r)
			}
		})
	})
}

// decide proposes the next ring: the first request that can be served, or else what the planner
// wants.
func (s *sequencing) decide() {
	w, now := s.r.n.w, s.r.n.clock()
	for len(s.requests) > 0 {
		c := s.requests[0]
		s.requests = s.requests[1:]
		next, err := c.make(s.q.Current(), s.q.Facts(now))
		if err != nil {
			continue
		}
		if next == s.q.Current() {
			if c.done != nil {
				c.done(next)
			}
			continue
		}
		s.serving = &c
		s.put(next)
		return
	}
	next, steps, lost, err := s.q.Next(now)
	if err != nil {
		w.fail("planner works", "%v", err)
		return
	}
	if lost != 0 {
		w.stats.GivenUp++
	}
	for _, step := range steps {
		w.stats.Steps[step.Kind]++
		w.note("step of ring %d: %s", s.q.Current().Epoch()+1, step)
	}
	if next != nil {
		s.put(next)
	}
}

func (s *sequencing) put(r *ring.Ring) {
	var writes []shard.Write
	if s.r.n.w.cfg.Profile.Turnover { // elsewhere, more bytes would change the meaning of seeds
		writes = append(writes, shard.Write{Key: replacedKey, Value: encodeIDs(s.q.Replaced()...)})
		if c := s.serving; c != nil && c.dismisses != 0 {
			writes = append(writes, shard.Write{Key: dismissedKey, Value: encodeIDs(c.dismisses)})
		}
	}

	writes = append(writes, shard.Write{Key: ringKey, Value: r.Encode()})
	if s.r.g.Commit(s.token, writes) == nil {
		s.next = r
		s.posted++
		s.commit = s.posted
	}
}

// receiveReport handles a member's report. It returns false if the ring does not know the member.
func (s *sequencing) receiveReport(rep *ring.Report) bool {
	if s.q.Current() == nil {
		return true
	}
	news, err := s.q.Hear(s.r.n.clock(), rep)
	if news != nil {
		m := *news
		s.request(func(r *ring.Ring, _ *ring.Facts) (*ring.Ring, error) { return r.Update(m) }, nil)
	}
	return err != ring.ErrNoMember
}

// request adds a change to the queue.
func (s *sequencing) request(change func(*ring.Ring, *ring.Facts) (*ring.Ring, error),
	done func(*ring.Ring)) {
	s.enqueue(changeRequest{make: change, done: done})
}

func (s *sequencing) enqueue(c changeRequest) {
	if len(s.requests) < 16 {
		s.requests = append(s.requests, c)
	}
}

// staying returns the members of the newest ring that will stay and have their disks. A member that
// any proposed ring marks as leaving does not count, even if that ring may never be committed.
func (w *world) staying() (out []ring.NodeID) {
	for _, m := range w.newest.Members() {
		if n := w.nodes[w.slots[m.ID]]; m.State.Stays() && !w.going[m.ID] && n.name == m.ID {
			out = append(out, m.ID)
		}
	}
	return out
}

// spares reports whether the cluster can lose a node's disk. No other disk may be missing, and
// enough copies must remain: there are enough other members, or there is room for a new node.
// Otherwise nothing would go on until an operator gave the node up.
func (w *world) spares(n *node) bool {
	left := 0
	for _, id := range w.staying() {
		if id != n.name {
			left++
		}
	}
	return w.whole() && (left >= w.copies || left == w.copies-1 &&
		len(w.newest.Members()) < w.members)
}

// noticed is the time after the loss of a disk by which every leader has noticed that the disk's
// replicas are not filled.
const noticed = 2 * time.Second

// whole reports whether every voting replica has its disk, so that another disk may be lost. A
// learner's disk counts too while its leader may not have noticed the loss, and while some log has
// a change that makes it a voter: that change would leave its group without two of its voters.
func (w *world) whole() bool {
	if w.lostAt > 0 && w.now < w.lostAt+noticed {
		return false
	}
	for _, n := range w.nodes {
		for _, img := range n.disk.cur {
			if img != nil && w.promotesLost(img) {
				return false
			}
		}
	}
	for g, m := range w.models {
		if len(m.conf.voters) < 3 { // a regressed replica has left, and the new one has no vote yet
			return false
		}
		for _, v := range slices.Concat(m.conf.voters, m.conf.outgoing) {
			if w.lost[v] {
				return false
			}
			if img := w.nodes[w.nodeOf(v)].disk.cur[g]; img == nil || img.rid != v ||
				img.regressed {
				return false
			}
		}
	}
	return true
}

// promotesLost reports whether a log has an unapplied change that makes a voter of a replica whose
// disk is lost.
func (w *world) promotesLost(img *image) bool {
	for i := max(img.applied, img.trunc) + 1; i <= img.last(); i++ {
		e := img.ents[i-img.trunc-1]
		if e.GetType() == raftpb.EntryNormal {
			continue
		}
		var cc raftpb.ConfChangeV2
		if proto.Unmarshal(e.GetData(), &cc) != nil {
			continue // the replica that applies it reports the error
		}
		for _, c := range cc.GetChanges() {
			if c.GetType() == raftpb.ConfChangeAddNode && w.lost[c.GetNodeId()] {
				return true
			}
		}
	}
	return false
}
