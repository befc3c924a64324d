package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// GroupSpec describes a group that has a replica on this node, as a ring wants it.
type GroupSpec struct {
	Group    ring.GroupID
	Epoch    ring.Epoch     // the epoch of that ring
	Replicas []ring.Replica // all of them; the first is the preferred leader
	// Founders are the group's first voters, if this node's replica is one of them. Otherwise it is
	// empty, and a replica that is new here starts as an empty learner and waits for a snapshot.
	Founders []ring.ReplicaID
	Owner    shard.Owner
}

// ask calls f on the driver's goroutine and returns its result. It fails only if ctx ends, and f
// may then still run. Safe from any goroutine.
func ask[T any](ctx context.Context, d *Driver, f func() T) (result T, err error) {
	got := make(chan T, 1) // not a variable, because the caller may have given up
	d.inbox.call(func() { got <- f() })

	select {
	case result = <-got:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	return result, err
}

// on is ask for a function that returns an error.
func (d *Driver) on(ctx context.Context, f func() error) error {
	result, err := ask(ctx, d, f)
	if err != nil {
		return err
	}
	return result
}

// Start runs a group from its stored log and state. If the engine has no replica, Start creates
// one. If the group runs already, Start only gives it the targets of the newer ring. It returns an
// error if the engine has a different replica of the group: see Departed and Remove. It returns
// when the group runs, or has halted until its files can be read. Safe from any goroutine.
func (d *Driver) Start(ctx context.Context, spec GroupSpec) error {
	errc := make(chan error, 1)
	// startGroup waits for the disk, maybe after ctx has ended.
	go func() { errc <- d.startGroup(ctx, &spec) }()
	select {
	case err := <-errc:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (d *Driver) lockStarts(ctx context.Context) error {
	select {
	case d.starting <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (d *Driver) unlockStarts() { <-d.starting }

func (d *Driver) startGroup(ctx context.Context, spec *GroupSpec) error {
	if err := d.lockStarts(ctx); err != nil {
		return err
	}
	defer d.unlockStarts()

	if err := d.on(ctx, func() error { return d.update(spec) }); !errors.Is(err, errNotHere) {
		return err
	}
	return d.openAndAdd(ctx, spec)
}

// openAndAdd runs a replica, now or when it can be read. The caller has called lockStarts.
func (d *Driver) openAndAdd(ctx context.Context, spec *GroupSpec) error {
	r, err := d.open(spec)
	return d.on(ctx, func() error {
		if err == nil {
			err = d.add(r, spec)
		}
		if store.IsUnreadable(err) {
			d.postpone(spec, err)
			return nil
		}
		delete(d.unreadable, spec.Group)
		return err
	})
}

var errNotHere = errors.New("replica: the group does not run here")

// update gives a running group the targets of a newer ring.
func (d *Driver) update(spec *GroupSpec) error {
	if u, ok := d.unreadable[spec.Group]; ok {
		if spec.Epoch >= u.spec.Epoch {
			d.unreadable[spec.Group] = unreadable{spec, u.mark}
		}
		return nil
	}

	m := d.groups[spec.Group]
	if m == nil {
		return errNotHere
	}
	for _, r := range spec.Replicas {
		if r.Node == d.cfg.Node && r.ID != m.self {
			return otherReplica(m.id, m.self, r.ID)
		}
	}
	m.setTargets(spec)
	return nil
}

func otherReplica(g ring.GroupID, have, want ring.ReplicaID) error {
	return fmt.Errorf("replica: %s: this directory holds replica %d, and the ring says %d",
		g, have, want)
}

// Stop ends a group's lease and its replica on this node. Log and state stay on disk, and Start
// runs the group again. It returns when no write of the group is under way. Safe from any
// goroutine.
func (d *Driver) Stop(ctx context.Context, g ring.GroupID) error {
	if err := d.lockStarts(ctx); err != nil {
		return err
	}
	defer d.unlockStarts()

	return d.stopGroup(ctx, g, func() {
		delete(d.unreadable, g)
		d.hints.Delete(g)
	})
}

// stopGroup drops a group, calls dropped on the driver's goroutine, and waits for its writes.
func (d *Driver) stopGroup(ctx context.Context, g ring.GroupID, dropped func()) error {
	flushed := make(chan struct{})
	if err := d.on(ctx, func() error {
		d.drop(g, func() { close(flushed) })
		dropped()
		return nil
	}); err != nil {
		return err
	}
	select {
	case <-flushed:
		return d.transfers.abandon(g)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Remove stops a group and removes its log and state. It leaves a tombstone, so that neither this
// replica nor an earlier one can be created again. Call it only for a replica that has departed. It
// returns when the removal is durable. Safe from any goroutine.
func (d *Driver) Remove(ctx context.Context, g ring.GroupID) error {
	rec, err := d.cfg.Engine.Replica(g)
	if err != nil || rec.Replica == 0 {
		return err
	}
	if err := d.Stop(ctx, g); err != nil {
		return err
	}
	return d.cfg.Engine.RemoveReplica(g, rec.Replica+1)
}

// drop removes a group from the driver, and calls done when no write of the group is under way.
func (d *Driver) drop(g ring.GroupID, done func()) {
	m := d.groups[g]
	if m == nil {
		done()
		return
	}
	if m.lease != nil {
		m.lost(m.lease.token, "the replica was removed")
	}
	m.halted = true // late events find the group halted
	m.dropped.Store(true)
	m.tasks, m.acked, m.saves = nil, 0, false
	m.endSends(errors.New("the replica was removed"))
	m.dropInstall()
	delete(d.groups, g)
	d.pulse.regroup = true
	for i := range d.order {
		if d.order[i] == m {
			d.order = append(d.order[:i:i], d.order[i+1:]...)
			break
		}
	}
	d.disk.add(appendJob{m: m, flushed: done})
	d.disk.submit()
}

// Facts returns the facts of all groups for which this node holds an open token, by ascending ID.
// Safe from any goroutine.
func (d *Driver) Facts(ctx context.Context) ([]group.Facts, error) {
	return ask(ctx, d, func() (out []group.Facts) {
		for _, m := range d.order {
			m.guard(func() {
				if f, ok := m.g.Facts(); ok {
					f.Filled = slices.DeleteFunc(f.Filled, m.isCatchingUp)
					f.Spare -= m.stuckVoters()
					out = append(out, f)
				}
			})
		}
		return out
	})
}

// Applied returns, for each group, the index up to which entries are applied or about to be stored.
// It leaves out a follower that its leader does not count on yet. Safe from any goroutine.
func (d *Driver) Applied(ctx context.Context) (map[ring.GroupID]uint64, error) {
	return ask(ctx, d, func() map[ring.GroupID]uint64 {
		all := map[ring.GroupID]uint64{}
		for _, m := range d.order {
			if !m.g.Counts() {
				continue
			}
			all[m.id] = m.g.Applied()
			if n := len(m.tasks); n > 0 {
				all[m.id] = m.tasks[n-1].Index
			}
		}
		return all
	})
}

// opened is the stored log and state of a replica that is about to run.
type opened struct {
	self    ring.ReplicaID
	log     *LogStore
	state   *StateStore
	fresh   bool // just created
	applied uint64
	fence   shard.Fence
	history *shard.History
}

// add runs an opened replica. Only the driver's goroutine calls it.
func (d *Driver) add(r *opened, spec *GroupSpec) error {
	m := &member{
		d:     d,
		id:    spec.Group,
		self:  r.self,
		log:   r.log,
		state: r.state,
		owner: spec.Owner,
		hint:  new(atomic.Pointer[Hint]),
	}
	m.handed = r.applied
	m.kept.resume, m.keepAfter = m.log.truncated(), keepNothing
	m.log.SetSnapshot(m.offerSnapshot)
	var err error
	m.g, err = group.New(group.Config{
		Group:       m.id,
		Holder:      shard.Holder{Replica: m.self, Node: d.cfg.Node, Boot: d.cfg.Boot},
		Storage:     m.log,
		Applied:     r.applied,
		Fence:       r.fence,
		MergeWrites: true,
		Scratch:     &d.scratch,
		Epoch:       d.epoch,
		Timing:      d.cfg.Timing,
		Limits:      d.cfg.Limits,
		Clock:       d.cfg.Clock,
		Now:         d.now(),
		Ticks:       d.ticks,
		Fresh:       r.fresh,
		Regressed:   m.log.Regressed(),
		Preferred:   spec.Replicas[0].ID == m.self,
		Logger:      RaftLogger(d.cfg.Logger.With("group", m.id)),
		History:     r.history,
		Born:        d.born,
	})
	if err != nil {
		return err
	}
	if d.declines {
		m.g.Decline()
	}
	m.g.SetStalled(d.stalled)
	m.g.SetSickness(m.isOnSickNode)
	m.g.SetUnfitness(m.rankUnfitness)
	m.noteHead()
	m.setTargets(spec)
	d.groups[m.id] = m
	d.order = append(d.order, m)
	for i := len(d.order) - 1; i > 0 && d.order[i-1].id > m.id; i-- {
		d.order[i], d.order[i-1] = d.order[i-1], d.order[i]
	}
	m.hint.Store(&Hint{})
	d.hints.Store(m.id, m.hint)
	if err := cmp.Or(d.lostWrites, m.g.Err()); err != nil {
		m.halt(err)
	}
	d.enqueue(m)
	return nil
}

// addresses maps a group's replicas to their nodes. A group has few replicas and every message
// needs one, so a search is faster than a map.
type addresses []address

type address struct {
	replica ring.ReplicaID
	node    ring.NodeID
}

// of returns the node of a replica. ok is false if there is no such replica.
func (as addresses) of(r ring.ReplicaID) (n ring.NodeID, ok bool) {
	for i := range as {
		if as[i].replica == r {
			return as[i].node, true
		}
	}
	return 0, false
}

// setTargets adopts the targets of a ring: where the group's replicas are, and what role each
// should have.
func (m *member) setTargets(spec *GroupSpec) {
	if spec.Epoch < m.epoch {
		return
	}
	m.epoch = spec.Epoch
	m.spec = spec
	m.d.pulse.regroup = true
	m.nodes = make(addresses, 0, len(spec.Replicas))
	t := group.Target{Epoch: spec.Epoch}
	for _, r := range spec.Replicas {
		m.nodes = append(m.nodes, address{r.ID, r.Node})
		switch r.Role {
		case ring.Voter:
			t.Voters = append(t.Voters, r.ID)
		case ring.Learner:
			t.Learners = append(t.Learners, r.ID)
		}
	}
	m.guard(func() { m.g.SetTarget(t) })
}

// open opens a replica, and creates it if the engine has none. It waits for the disk, so the
// driver's goroutine must not call it.
func (d *Driver) open(spec *GroupSpec) (*opened, error) {
	r, e, g := new(opened), d.cfg.Engine, spec.Group
	for _, at := range spec.Replicas {
		if at.Node == d.cfg.Node {
			r.self = at.ID
		}
	}
	if r.self == 0 {
		return nil, fmt.Errorf("replica: %s has no replica on node %s", g, d.cfg.Node)
	}
	log, exists, err := OpenLog(e, g)
	r.fresh = err == nil && !exists
	if err == nil && !exists {
		log, err = CreateLog(e, g, r.self, spec.Founders)
	}
	if err != nil {
		return nil, err
	}
	if log.Replica() != r.self {
		return nil, otherReplica(g, log.Replica(), r.self)
	}
	if log.Regressed() {
		d.cfg.Logger.Error("a replica has lost what it had written",
			"effect", "it is rebuilt from the other replicas", "advice", "check the disk",
			"group", g, "replica", r.self, "error", log.Regression())
	}
	r.log, r.state = log, NewStateStore(e, g)
	if r.applied, r.fence, err = r.state.Load(); err != nil {
		return nil, err
	}
	r.history, err = loadHistory(e, log, r.applied, r.fence)
	if store.IsUnreadable(err) && !e.IsDamageLasting() {
		return nil, err
	}
	if err != nil {
		d.cfg.Logger.Warn("cannot read a replica's history",
			"effect", "the history starts again, without earlier owners", "group", g, "error", err)
	}
	return r, nil
}
