package handover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/replica"
)

// takeoverTime is how long the next owner may take until it leads.
const takeoverTime = 1500 * time.Millisecond

// Groups are the Raft groups of this node.
type Groups interface {
	Hint(ring.GroupID) (h replica.Hint, ok bool)
	// Successors are the nodes that could lead a group now.
	Successors(context.Context, ring.GroupID) ([]ring.NodeID, error)
	HandOver(ctx context.Context, g ring.GroupID, to ring.NodeID) error
	// DeclineLeadership declines leadership from now on.
	DeclineLeadership()
	// MayFindSuccessor reports whether there is a group left here that another node may be able to
	// lead soon.
	MayFindSuccessor(context.Context) bool
}

// Host runs the objects of this node.
type Host interface {
	Drained(ring.ShardID) (host.Drained, <-chan struct{})
	DrainShard(s ring.ShardID, calls int)
	Resume(ring.ShardID)
	CutShard(ring.ShardID)
	// StateVersions returns the highest state versions stored in a shard of this node, by class.
	StateVersions(ring.ShardID) map[string]int
}

// Config holds the dependencies and settings of a Handover.
type Config struct {
	Node         ring.NodeID
	Ring         func() *ring.Ring // the newest one, nil if there is none yet
	Groups       Groups
	Host         Host
	Redirect     func(s ring.ShardID, to ring.NodeID) // sends callers of a shard to its next owner
	DrainTimeout time.Duration                        // for all shards when the node stops
	Build        *build.Build                         // of this node's program
	Ask          askFunc                              // asks another node
	Logger       *slog.Logger
	Work         Work // may be nil

	// Heartbeat is the interval at which leaders learn whether this node declines leadership.
	Heartbeat time.Duration
	// LeavesOnStop says that a leave is part of a stop, so DrainTimeout bounds its moves.
	LeavesOnStop bool
	// MovePause is the longest pause of a shard on a node that keeps running; 0 means move.Pause.
	MovePause time.Duration
	// OldestEvent is host.OldestEvent. It may be nil.
	OldestEvent func(ring.ShardID) (id actor.ID, method string)
	// Deadlines is host.CheckDeadlines. It may be nil.
	Deadlines func(ring.ShardID) host.Deadlines
	// ClockIsWrong reports whether no event should begin on this node. It may be nil.
	ClockIsWrong func() bool
}

// Handover gives the shards of one node to others. Its methods are safe for concurrent use.
type Handover struct {
	cfg      Config
	log      *slog.Logger
	began    time.Time     // package move counts time from here
	news     chan struct{} // a newer ring prefers other nodes
	programs programs

	mu      sync.Mutex
	moving  map[ring.ShardID]bool
	delays  map[ring.ShardID]delay
	returns map[ring.ShardID]*move.Return
	given   map[ring.ShardID]time.Duration // when a shard last moved because of a call
}

// New returns the Handover of a node.
func New(cfg Config) *Handover {
	return &Handover{cfg: cfg, log: cfg.Logger, began: time.Now(), news: make(chan struct{}, 1),
		moving: make(map[ring.ShardID]bool), returns: make(map[ring.ShardID]*move.Return),
		given:    make(map[ring.ShardID]time.Duration),
		delays:   make(map[ring.ShardID]delay),
		programs: programs{ask: cfg.Ask, known: make(map[ring.NodeID]*program)}}
}

func (h *Handover) now() time.Duration { return time.Since(h.began) }

// newMove returns a move that cancels no event, and cuts no work younger than DrainTimeout.
func (h *Handover) newMove() move.Move {
	return move.Begin(h.now()).UpTo(h.cfg.MovePause).Spare(h.cfg.DrainTimeout)
}

// begin claims a shard for one move. It returns false if the shard is already moving.
func (h *Handover) begin(s ring.ShardID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.moving[s] {
		return false
	}
	h.moving[s] = true
	return true
}

func (h *Handover) end(s ring.ShardID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.moving, s)
}

// Moving reports whether a shard is being handed over.
func (h *Handover) Moving(s ring.ShardID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.moving[s]
}

// Groups returns the groups of the shards that are being handed over, in ascending order.
func (h *Handover) Groups() (out []ring.GroupID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for s := range h.moving {
		out = append(out, s.Group())
	}
	slices.Sort(out)
	return out
}

// owns reports whether this node holds an open token of a group.
func (h *Handover) owns(g ring.GroupID) bool {
	hint, ok := h.cfg.Groups.Hint(g)
	return ok && hint.Self && hint.Open
}

var (
	errMoving = errors.New("a hand-over is already in progress")
	errKept   = errors.New("the hand-over was abandoned: long events kept running, " +
		"or no other node could take the shard")
)

// successorFunc returns the node that can take a shard now, 0 if there is none. hope says that
// there may be one soon.
type successorFunc func() (to ring.NodeID, hope bool)

// move hands one shard over as m decides. Callers notice a pause at most. After an error the shard
// is still this node's, or has no owner until an election.
func (h *Handover) move(ctx context.Context, s ring.ShardID, m move.Move,
	successor successorFunc) error {
	if !h.begin(s) {
		return errMoving
	}
	defer h.end(s)
	defer h.endGrace(s)
	defer h.forgetDelay(s)
	defer h.forgetSlowCalls(s)
	objects := h.cfg.Host
	began := h.now()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		to, hope := successor()
		if to == 0 {
			h.forgetDelay(s)
		}
		drained, news := objects.Drained(s)
		f := move.Facts{Able: to != 0, Hope: hope, Paused: drained.Paused, Quiet: drained.Quiet,
			Lingers: h.hasLingeringWork(s)}
		if m.Flees() {
			h.addHarm(s, &f)
		}
		do, again := h.step(s, &m, began, f)
		if do == move.Drain && h.mustPauseForWork(s, &m) {
			do = move.DrainNow
		}
		switch do {
		case move.Drain:
			h.grantGrace(s, &m)
			objects.DrainShard(s, m.Calls())
			h.noteDelay(s, &m)
		case move.DrainNow:
			h.grantGrace(s, &m)
			objects.DrainShard(s, 0)
		case move.Resume:
			h.noteDelay(s, &m)
			h.grantGrace(s, &m)
			objects.Resume(s)
		case move.Drop:
			objects.Resume(s)
			return errKept
		case move.Cancel:
			h.log.Warn("cancelling the events of a shard",
				"reason", "they were still running at the end of --drain-timeout, or on a sick "+
					"node that cannot serve the shard", "shard", s)
			objects.CutShard(s)
			return h.pass(ctx, s, to)
		case move.Pass:
			return h.pass(ctx, s, to)
		}
		timer.Reset(again - h.now())
		select {
		case <-news:
		case <-timer.C:
		case <-ctx.Done():
			objects.Resume(s)
			return context.Cause(ctx)
		}
	}
}

// pass gives a quiet shard to another node, and sends its callers there from now on. If that node
// does not take the shard, this one resumes it.
func (h *Handover) pass(ctx context.Context, s ring.ShardID, to ring.NodeID) error {
	h.cfg.Redirect(s, to)
	defer h.cfg.Redirect(s, 0)
	if err := h.passGroup(ctx, s.Group(), to); err != nil {
		h.cfg.Host.Resume(s)
		return err
	}
	h.log.Info("a shard was handed over", "shard", s, "to", to)
	return nil
}

// passGroup gives a group's token and leadership to a node, and waits until it leads.
func (h *Handover) passGroup(ctx context.Context, g ring.GroupID, to ring.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, takeoverTime)
	defer cancel()
	held, _ := h.cfg.Groups.Hint(g)
	if err := h.cfg.Groups.HandOver(ctx, g, to); err != nil {
		return err
	}

	for {
		hint, ok := h.cfg.Groups.Hint(g)
		if !ok || hint.Node == to {
			return nil
		}
		// After a refusal this node opens a new token. Waiting longer would delay its stop, and
		// send callers to a node that will never own the shard.
		if hint.Open && hint.Token > held.Token {
			return fmt.Errorf("node %s did not take over %s", to, g)
		}
		if sleep.For(ctx, 2*time.Millisecond) != nil {
			return fmt.Errorf("node %s did not take over %s within %v", to, g, takeoverTime)
		}
	}
}

// able reports whether a node could lead a group now.
func (h *Handover) able(ctx context.Context, g ring.GroupID, to ring.NodeID) bool {
	able, err := h.cfg.Groups.Successors(ctx, g)
	return err == nil && slices.Contains(able, to)
}

// Successor returns the first node in the group's order that could lead it now, 0 if there is none.
// Nodes whose program does not suit the shard come last.
func (h *Handover) Successor(ctx context.Context, g ring.GroupID) ring.NodeID {
	if s, ok := g.Shard(); ok {
		if to := h.suited(ctx, s); to != 0 {
			return to
		}
	}
	return h.successor(ctx, g, func(ring.NodeID) bool { return true })
}

// suited returns the first node in a shard's order that could lead it now and whose program suits
// it.
func (h *Handover) suited(ctx context.Context, s ring.ShardID) ring.NodeID {
	return h.successor(ctx, s.Group(), func(to ring.NodeID) bool { return h.mayTake(ctx, s, to) })
}

// successor returns the first node in the group's order that could lead it now and for which ok is
// true. Sick nodes come last.
func (h *Handover) successor(ctx context.Context, g ring.GroupID,
	ok func(ring.NodeID) bool) ring.NodeID {
	r := h.cfg.Ring()
	if r == nil {
		return 0
	}
	a, _ := r.Group(g)
	able, err := h.cfg.Groups.Successors(ctx, g)
	if err != nil {
		return 0
	}
	var sick ring.NodeID
	for _, rep := range a.Voters() {
		if rep.Node != h.cfg.Node && slices.Contains(able, rep.Node) && ok(rep.Node) {
			if !h.isSick(rep.Node) {
				return rep.Node
			}
			sick = rep.Node
		}
	}
	return sick
}

// Move hands one shard that this node owns to another node. It waits for events that take long,
// until ctx ends or move.Patience is over. If to is 0, Successor chooses the target. Move returns
// the target.
func (h *Handover) Move(ctx context.Context, s ring.ShardID, to ring.NodeID) (ring.NodeID, error) {
	if !h.owns(s.Group()) {
		return 0, fmt.Errorf("node %s does not own shard %d: ask its owner", h.cfg.Node, s)
	}
	if to == 0 {
		to = h.Successor(ctx, s.Group())
	}
	if to == 0 || !h.able(ctx, s.Group(), to) {
		return 0, fmt.Errorf(
			"cannot hand shard %d to node %s: it needs a replica that is up to date and reachable",
			s, to)
	}
	err := h.move(ctx, s, h.newMove(), func() (ring.NodeID, bool) {
		if h.able(ctx, s.Group(), to) {
			return to, true
		}
		return 0, h.owns(s.Group())
	})
	if err != nil {
		return to, fmt.Errorf("shard %d was not handed to node %s: %w", s, to, err)
	}
	return to, nil
}
