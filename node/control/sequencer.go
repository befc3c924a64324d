package control

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// AliveTime is how long a member counts as alive after its last report; reports come once a second
// at least.
const AliveTime = 3 * time.Second

// sequencer commits the rings of the cluster. It works on the node that leads the system shard.
//
// Each epoch is given to one ring. The rings go through the system shard's fence like the writes of
// any object. So a sequencer whose tenure is over commits nothing, whatever it still decides.
type sequencer struct {
	log     *slog.Logger
	start   time.Time
	cfg     ring.SequencerConfig
	first   *ring.Ring // from ring.First; the same on every founder, nil on other nodes
	publish func(context.Context, *ring.Ring)
	wake    chan struct{}

	mu      sync.Mutex
	lease   shard.Lease     // nil while this node does not lead the system shard
	machine *ring.Sequencer // of this tenure; its current ring is nil until it was read
	next    *ring.Ring      // is being committed at position commit
	commit  uint64
	asked   []*change // queued changes
	serving *change   // the change that produced next
	failed  string    // the planner's last error
	zones   zoneTable // as this tenure has read or written them
	planAt  time.Time // the planner does not run before this
	planDue bool      // a step has skipped the planner

	replaced []ring.NodeID // as this tenure has read or written them

	progress measuredProgress
}

// change makes the next ring from the present one.
type change struct {
	make func(r *ring.Ring, f *ring.Facts) (*ring.Ring, error)
	done chan error // capacity 1; ring is set before a nil is sent
	ring *ring.Ring
}

// changesMax bounds the changes that wait.
const changesMax = 256

var errNotSequencer = transport.Refuse(transport.CodeNotSequencer,
	"this node does not run the sequencer")

func newSequencer(cfg *Config, publish func(context.Context, *ring.Ring)) *sequencer {
	q := &sequencer{
		log:     cfg.Logger,
		start:   time.Now(),
		first:   cfg.First,
		publish: publish,
		wake:    make(chan struct{}, 1),
	}
	q.cfg = ring.SequencerConfig{Alive: AliveTime, ReplaceAfter: cfg.ReplaceAfter, Plan: cfg.Plan}
	return q
}

// ringKey is where the system shard keeps the newest ring.
var ringKey = shard.SystemKey("ring")

// Opened implements shard.Owner.
func (q *sequencer) Opened(l shard.Lease) {
	q.update(func() {
		q.end()
		q.lease = l
		cfg := q.cfg
		cfg.Plan = placeInBackground(cfg.Plan, q.signal)
		q.machine = ring.NewSequencer(cfg)
	})
}

// Lost implements shard.Owner.
func (q *sequencer) Lost(ring.ShardID, shard.Token, *shard.MovedError) { q.update(q.end) }

// end ends a tenure: the changes that wait are refused. The caller holds the lock.
func (q *sequencer) end() {
	if q.serving != nil {
		q.asked = append(q.asked, q.serving)
	}
	for _, c := range q.asked {
		c.done <- errNotSequencer
	}
	q.lease = nil
	q.machine = nil
	q.next = nil
	q.commit = 0
	q.asked = nil
	q.serving = nil
	q.zones = zoneTable{}
	q.replaced = nil
	q.progress = measuredProgress{}
}

// Confirmed implements shard.Owner.
func (q *sequencer) Confirmed(ring.ShardID, shard.Token, uint64) {}

// Applied implements shard.Owner.
func (q *sequencer) Applied(_ ring.ShardID, _ shard.Token, pos uint64) {
	q.update(func() {
		if q.commit == 0 || pos < q.commit {
			return
		}
		q.machine.Committed(time.Since(q.start), q.next)
		q.next, q.commit = nil, 0
		if c := q.serving; c != nil {
			q.serving, c.ring = nil, q.machine.Current()
			c.done <- nil
		}
	})
}

func (q *sequencer) update(f func()) {
	q.mu.Lock()
	f()
	q.mu.Unlock()
	q.signal()
}

func (q *sequencer) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

const (
	sequencerPause = 200 * time.Millisecond // between two steps, if nothing wakes the sequencer
	sequencerRest  = 5 * time.Second        // on a node that does not lead the system shard

	// planPause is the least time between two runs of the planner, for each member. Every member
	// fetches and syncs every ring, and then reports. If each report could cause a ring, that work
	// would grow with the square of the members.
	planPause = 2 * time.Millisecond
)

// run steps until ctx ends, and publishes each ring that was committed.
func (q *sequencer) run(ctx context.Context) error {
	t := time.NewTicker(sequencerPause)
	defer t.Stop()
	var published *ring.Ring
	for {
		select {
		case <-ctx.Done():
			q.update(q.end)
			return nil
		case <-q.wake:
		case <-t.C:
		}
		now := time.Now()
		r := q.step(now)
		t.Reset(q.pauseAfter(now))
		if r != nil && r != published {
			published = r
			q.publish(ctx, r)
		}
	}
}

// pauseAfter returns the time from a step to the next one, if nothing wakes the sequencer.
func (q *sequencer) pauseAfter(step time.Time) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.lease == nil {
		return sequencerRest
	}
	if wait := q.planAt.Sub(step); q.planDue && wait > 0 {
		return wait
	}
	return sequencerPause
}

func (q *sequencer) runs() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lease != nil
}

// step begins to commit the next ring, if there is one. It returns the ring that is committed, nil
// if this node does not know it.
func (q *sequencer) step(now time.Time) *ring.Ring {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.lease == nil {
		return nil
	}
	if q.next != nil {
		return q.machine.Current()
	}
	if q.machine.Current() == nil {
		if err := q.read(); err != nil {
			if _, ended := errors.AsType[*shard.MovedError](err); !ended {
				q.log.Error("cannot read the system shard's ring", "error", err)
			}
			return nil
		}
		if q.machine.Current() == nil {
			if q.first != nil {
				q.put(ring.LevelOwners(q.first))
			}
			return nil
		}
	}
	q.decide(now)
	if q.lease == nil {
		return nil
	}
	return q.machine.Current()
}

// read reads the committed ring, the zones and the replaced nodes from the system shard.
func (q *sequencer) read() error {
	b, ok, err := q.lease.Get(ringKey)
	if err != nil || !ok {
		return err
	}
	r, err := ring.Decode(b)
	if err == nil {
		err = q.readZones()
	}
	if err == nil {
		q.replaced, err = readReplaced(q.lease.Get)
	}
	if err == nil {
		q.machine.SetReplaced(q.replaced)
		q.machine.Committed(time.Since(q.start), r)
	}
	return err
}

// decide finds the next ring: a change that was asked for, or else the state machine's next step.
func (q *sequencer) decide(at time.Time) {
	now, current := at.Sub(q.start), q.machine.Current()
	if len(q.asked) > 0 {
		facts := q.machine.Facts(now)
		for len(q.asked) > 0 {
			c := q.asked[0]
			q.asked = q.asked[1:]
			next, err := c.make(current, facts)
			switch {
			case err != nil:
				c.done <- err
			case next == current:
				c.ring = next
				c.done <- nil
			default:
				q.serving = c
				q.put(next)
				return
			}
		}
	}
	if q.zonesChanged() {
		q.put(current)
		return
	}
	if q.planDue = at.Before(q.planAt); q.planDue {
		return
	}
	next, steps, lost, err := q.machine.Next(now)
	if errors.Is(err, errPlacing) {
		return
	}
	q.planAt = at.Add(min(planPause*time.Duration(len(current.Members())), sequencerPause))
	q.measureProgress(now)
	if err != nil && err.Error() != q.failed {
		q.failed = err.Error() // it is logged once, not at every step
		q.log.Error("cannot compute the next ring", "error", err)
	}
	if lost != 0 {
		q.log.Warn("a member has been dead for too long",
			"effect", "its replicas are rebuilt on other nodes",
			"member", lost, "replace-after", q.cfg.ReplaceAfter)
	}
	if next != nil {
		for _, s := range steps {
			q.log.Info("ring step", "epoch", next.Epoch(), "step", s.String())
		}
		q.put(next)
	}
}

// put begins to commit a ring. Zones that have changed go into the same batch: if a tenure ended
// between a new member and its zone, zones would stop counting.
func (q *sequencer) put(r *ring.Ring) {
	writes, zones := []shard.Write{{Key: ringKey, Value: r.Encode()}}, q.zones
	if q.zonesChanged() {
		zones = newZoneTable(q.machine.Zones())
		writes = append(writes, shard.Write{Key: zonesKey, Value: zones.encode()})
	}
	replaced := q.machine.Replaced()
	if !slices.Equal(replaced, q.replaced) {
		writes = append(writes, replacedWrite(replaced))
	}
	pos, err := q.lease.Commit(writes)
	if err != nil {
		return // the tenure is over; the next sequencer goes on
	}
	q.next, q.commit, q.zones = r, pos, zones
	q.replaced = replaced
}

// hear handles a member's report. It returns the groups that the member cannot know about; its
// claims about them are ignored. A member at a new address, or with a new process, makes a new
// ring.
func (q *sequencer) hear(rep *report) (refused []ring.GroupID, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.lease == nil || q.machine.Current() == nil {
		return nil, errNotSequencer
	}
	heard := ring.Report{
		Epoch:  rep.Epoch,
		Zone:   rep.Zone,
		Member: ring.Member{ID: rep.Node, Addr: rep.Addr, GossipAddr: rep.Gossip, Boot: rep.Boot},

		Regressed: rep.Regressed,
	}
	for _, g := range rep.Groups {
		heard.Groups = append(heard.Groups,
			ring.GroupReport{Group: g.Group, Term: g.Term, Facts: ring.GroupFacts{
				Epoch:    rep.Epoch,
				Leader:   rep.Node,
				Voters:   g.Voters,
				Learners: g.Learners,
				Joint:    g.Joint,
				Filled:   g.Filled,
				Active:   g.Active,
				Moves:    slices.Contains(rep.Moves, g.Group),
			}},
		)
	}
	news, err := q.machine.Hear(time.Since(q.start), &heard)
	now := q.machine.Current()
	other := rep.Epoch == now.Epoch() && rep.Hash != now.Hash()
	switch {
	case errors.Is(err, ring.ErrBehind) || other:
		// Either this tenure is over; then the fence refuses what is committed here. Or the member
		// has a ring that no sequencer made; then one of a later epoch must replace it.
		if now.IsPlausible(rep.Epoch) && len(q.asked) == 0 {
			newer := func(r *ring.Ring, _ *ring.Facts) (*ring.Ring, error) {
				return r.After(max(rep.Epoch, r.Epoch())), nil
			}
			q.asked = append(q.asked, newChange(newer))
			q.signal()
		}
		return nil, errNotSequencer
	case err != nil:
		return nil, NoMemberError(rep.Node)
	}
	if news != nil && len(q.asked) < changesMax {
		update := (*ring.Ring).Update
		if rep.LeavesOnStop {
			update = (*ring.Ring).Stay
		}
		q.asked = append(q.asked,
			newChange(func(r *ring.Ring, _ *ring.Facts) (*ring.Ring, error) { return update(r, *news) }))
	}
	q.signal()
	if rep.Epoch < now.Epoch() {
		return nil, nil // the report was delayed, and its sender may have had these replicas then
	}
	return heard.Refused, nil
}

// change makes a change, and waits until its ring is committed.
func (q *sequencer) change(ctx context.Context,
	make func(r *ring.Ring, f *ring.Facts) (*ring.Ring, error)) (*ring.Ring, error) {
	c := newChange(make)
	q.mu.Lock()
	switch {
	case q.lease == nil:
		q.mu.Unlock()
		return nil, errNotSequencer
	case len(q.asked) >= changesMax:
		q.mu.Unlock()
		return nil, transport.Refuse(transport.CodeBusy,
			"too many changes of the cluster wait; ask again")
	}
	q.asked = append(q.asked, c)
	q.mu.Unlock()
	q.signal()
	select {
	case err := <-c.done:
		return c.ring, err
	case <-ctx.Done():
		return nil, transport.Refuse(transport.CodeBusy,
			"the change of the cluster was not committed in time; try again")
	}
}

func newChange(f func(r *ring.Ring, f *ring.Facts) (*ring.Ring, error)) *change {
	return &change{make: f, done: make(chan error, 1)}
}
