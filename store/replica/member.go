package replica

import (
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// Hint is what a node knows about the owner of a group's shard.
type Hint struct {
	Node  ring.NodeID // leader, 0 if unknown
	Token shard.Token // Token and Epoch come from the fence
	Epoch ring.Epoch
	Self  bool // this node leads
	Open  bool // this node holds an open token

	// ReleasedBy is the node that handed the shard over to Node; 0 after a failover, or if unknown.
	ReleasedBy ring.NodeID

	Halted string // why the replica here has halted, or ""
	// Regressed is the ID of the replica here if it has lost what it had written, or else 0.
	Regressed ring.ReplicaID
}

// member is one group on this node. Only the driver's goroutine may use it, except for its atomics.
type member struct {
	d       *Driver
	id      ring.GroupID
	self    ring.ReplicaID
	g       *group.Group
	log     *LogStore
	state   *StateStore
	nodes   addresses
	epoch   ring.Epoch // of the ring that nodes comes from
	spec    *GroupSpec // by that ring
	notices []notice
	commit  heldCommit
	owner   shard.Owner
	lease   *lease
	isReady bool // in d.ready

	followed ring.NodeID // the last other owner that this process has seen, or 0
	watch    groupWatch

	writtenTerm, writtenVote uint64 // the hard state last written; for the appender only

	queued  atomic.Int64 // bytes that wait in the Group
	hint    *atomic.Pointer[Hint]
	space   atomic.Uint32 // a shard.Space: see Driver.checkSpace
	dropped atomic.Bool   // it no longer runs here, and its log and state may be gone

	unflushedTasks // see apply.go

	spread, expired uint64 // indices of the log: see age

	strained      atomic.Bool   // large batches wait for a voter that is short: see judgeStrain
	strainedUntil time.Duration // 0 while no voter is short
	shortUntil    time.Duration // when shard.SpaceWasShort ends

	kept      keptLog
	keepAfter uint64 // a backup needs the entries after this one: see Driver.keep

	receivers []*receiver // of this leader's snapshots
	slowed    bool        // the writers wait for one of them

	compactTo    uint64 // of the last truncation handed to the appender
	compacting   bool
	installing   bool // a snapshot is on its way to disk
	halted       bool
	install      *store.Install // a snapshot received; Raft claims it at once or never
	installIndex uint64
}

// receive passes a message from a node to a group, and reports it if the group refuses it.
func (m *member) receive(from ring.NodeID, f func()) {
	refused, _ := m.g.Refused()
	m.guard(f)
	if n, why := m.g.Refused(); n > refused {
		m.d.stats.refused.Add(1)
		if m.d.cfg.Refused != nil {
			m.d.cfg.Refused(from, fmt.Sprintf("a message of %s: %s", m.id, why))
		}
	}
	m.d.enqueue(m)
}

// speaks reports whether a replica is on the node that sent its message. A node may speak only for
// its own replicas.
func (m *member) speaks(r ring.ReplicaID, through ring.NodeID) bool {
	at, _ := m.nodes.of(r)
	return at == through
}

// act does the work in an Output, in the order that group.Output requires. It collects the Apply
// tasks, so that apply can store those of all groups in one batch.
func (m *member) act(o *group.Output) {
	m.d.stats.entries.Add(uint64(o.Proposed))
	for _, e := range o.Lost {
		if e.Reason != group.HandedOver && !m.d.declines {
			m.d.failovers.lost, m.d.failovers.reason = m.d.failovers.lost+1, e.Reason
		}
		m.lost(e.Token, e.Reason)
	}
	for _, msg := range o.Send {
		m.send(msg)
	}
	for i := range o.Pings {
		m.ping(&o.Pings[i])
	}
	for _, t := range o.Apply {
		m.applyLater(t)
	}
	if m.bytes >= flushBytes || m.g.Err() != nil {
		m.flush()
	}
	for _, msg := range o.Append {
		if m.holdCommit(msg) {
			continue
		}
		if !raft.IsEmptySnap(msg.GetSnapshot()) {
			m.store() // tasks older than the snapshot go first
		}
		j := appendJob{m: m, msg: msg, install: m.claim(msg)}
		if j.install != nil {
			m.installing = true
			m.handed, m.saved = m.installIndex, m.installIndex
		}
		m.d.disk.add(j)
	}
	m.dropInstall()
	for _, e := range o.Events {
		m.handle(e)
	}
	if err := m.g.Err(); err != nil {
		m.halt(err)
	}
}

func (m *member) handle(e group.Event) {
	switch e.Kind {
	case group.EventOpened:
		shard, _ := m.id.Shard()
		m.lease = &lease{
			stored: m.state.Reader(),
			d:      m.d,
			group:  m,
			shard:  shard,
			token:  e.Token,
			epoch:  e.Epoch,
			orphan: e.Orphaned,
			over:   make(chan struct{}),
		}
		m.lease.keys.paid = firstMisses
		m.lease.keys.misses.Store(firstMisses)
		if e.Orphaned && m.followed != 0 { // else the whole cluster has just started
			m.d.failovers.noteTakeover(m.followed)
		}
		m.followed = 0
		m.publish()
		m.owner.Opened(m.lease)
	case group.EventApplied:
		if m.lease != nil && m.lease.token == e.Token {
			m.lease.applied.Store(e.Pos)
			m.owner.Applied(m.lease.shard, e.Token, e.Pos)
		}
	case group.EventConfirmed:
		if m.lease != nil && m.lease.token == e.Token {
			m.owner.Confirmed(m.lease.shard, e.Token, e.Pos)
		}
	}
}

func (m *member) lost(t shard.Token, reason string) {
	l := m.lease
	if l == nil || l.token != t {
		return
	}
	m.lease = nil
	f := m.g.Fence()
	why := &shard.MovedError{Shard: l.shard, HeldToken: l.token, HeldEpoch: l.epoch, Reason: reason}
	if f.Token != l.token {
		why.CurrentToken, why.CurrentEpoch, why.CurrentOwner = f.Token, f.Epoch, f.Holder.Node
	} else {
		why.IsCutOff = group.MayLackMajority(reason)
	}
	l.end(why)
	m.owner.Lost(l.shard, t, why)
}

// publish updates what other goroutines read about this group.
func (m *member) publish() {
	if m.halted {
		return
	}
	m.queued.Store(int64(m.g.Waiting()))
	if m.lease != nil {
		if t, until := m.g.LeaseUntil(); t == m.lease.token {
			m.lease.until.Store(int64(until))
		}
	}
	h, old := m.hintNow(), m.hint.Load()
	if old != nil && *old == h {
		return
	}
	if !h.Self && h.Token != 0 {
		m.followed = h.Node
	}
	news := h // only a changed hint is allocated on the heap
	m.hint.Store(&news)
	if old == nil {
		return
	}
	if h.Self && !old.Self {
		m.d.stats.led.Add(1)
	}
	if old.Self && !h.Self {
		m.endSends(errLeadsNoMore)
		m.dropAppends()
	}
}

func (m *member) hintNow() Hint {
	leader, f := m.g.Leader(), m.g.Fence()
	at, _ := m.nodes.of(leader)
	h := Hint{Node: at, Self: leader == m.self, Open: m.lease != nil}
	if f.Holder.Replica == leader && leader != 0 {
		h.Token, h.Epoch = f.Token, f.Epoch
		h.ReleasedBy = m.g.ReleasedBy()
	}
	return h
}

// guard runs a step of a group and recovers from panics. Raft panics when its state is impossible.
// Then this replica halts and the others continue. The exception is a log that has lost entries.
// Then the whole directory is damaged, and votes of other replicas may be lost too, so the node
// ends.
func (m *member) guard(f func()) {
	if m.halted {
		return
	}
	defer func() {
		if p := recover(); p != nil {
			if err, ok := p.(error); ok && store.IsUnreadable(err) {
				m.suspend(err)
				return
			}
			if lost, ok := p.(lostLog); ok {
				m.d.haltAll(m.d.cfg.Engine.Damaged(fmt.Errorf("%s: %w", m.id, lost)))
				return
			}
			m.d.cfg.Logger.Error("a replica hit an impossible state", "group", m.id,
				"panic", p, "stack", string(debug.Stack()))
			m.halt(fmt.Errorf("impossible state: %v", p))
		}
	}()
	f()
}

// haltAll ends a node that has lost acknowledged writes. No replica votes while it stops.
func (d *Driver) haltAll(err error) {
	if d.cfg.End == nil {
		d.cfg.Engine.Fatal(err)
	}

	d.cfg.Engine.NoteDamage(err)
	d.lostWrites = err
	for _, m := range d.order {
		m.halt(store.ErrLostWrites)
	}
	d.cfg.End(err)
}

func (m *member) halt(err error) {
	if m.halted {
		return
	}
	m.halted = true
	m.d.cfg.Logger.Error("a replica has halted",
		"effect", "the group continues while a majority works",
		"group", m.id, "replica", m.self, "error", err)
	if m.lease != nil {
		l := m.lease
		m.lease = nil
		why := &shard.MovedError{
			Shard:     l.shard,
			HeldToken: l.token,
			HeldEpoch: l.epoch,
			Reason:    err.Error(),
		}
		l.end(why)
		m.owner.Lost(l.shard, l.token, why)
	}
	h := Hint{Halted: err.Error()}
	if m.log.Regressed() {
		h.Regressed = m.self
	}
	m.hint.Store(&h)
	m.endSends(err)
	m.dropInstall()
}

func (m *member) replicasOn(n ring.NodeID) []ring.ReplicaID {
	var out []ring.ReplicaID
	for _, a := range m.nodes {
		if a.node == n {
			out = append(out, a.replica)
		}
	}
	return out
}
