package heal

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/internal/heal/verdict"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
)

const (
	lookPause = time.Second
	// reportLife is how long the report of another node counts. A supervisor's restarts repeat it.
	reportLife = 10 * time.Minute
)

// Config connects a Healer to its node.
type Config struct {
	Engine *store.Engine
	Ring   func() *ring.Ring // nil before the first
	Hint   func(ring.GroupID) (replica.Hint, bool)
	Ask    AskFunc
	// Visible returns the other nodes of the cluster that gossip shows.
	Visible func() []ring.Member
	// Ready is closed when the node has all its replicas, and they have caught up.
	Ready func() <-chan struct{}

	CheckReturn  CheckFunc
	LeavesOnStop bool // see verdict.Facts

	Quarantine time.Duration // of the damaged files
	ScrubEvery time.Duration
	Logger     *slog.Logger
}

// Healer watches the data directory of a running node, and answers damaged members. Its methods are
// safe for concurrent use.
type Healer struct {
	cfg      Config
	self     ring.NodeID
	obstacle atomic.Pointer[string]                 // of the last poll
	reports  atomic.Pointer[map[ring.NodeID]report] // replaced as a whole

	hasReported bool // the members know of this node's damage; only Run uses it
}

// report is the damage of another node.
type report struct {
	ops.Damage
	at time.Time
}

// New returns a Healer.
func New(cfg Config) *Healer {
	h := &Healer{cfg: cfg, self: cfg.Engine.Identity().Node}
	h.obstacle.Store(new(ops.Unconfirmed))
	h.reports.Store(&map[ring.NodeID]report{})
	return h
}

// Run returns true when the node should start again to rebuild itself, and false when ctx ends.
func (h *Healer) Run(ctx context.Context) bool {
	folders, err := h.cfg.Engine.ListDamagedFolders()
	if err != nil {
		h.cfg.Logger.Warn("cannot list the damaged files that are kept", "error", err)
	}

	for sleep.For(ctx, lookPause) == nil {
		r := h.cfg.Ring()
		if r == nil {
			continue
		}
		h.removeFolders(ctx, r, folders)
		if h.mayRebuild(ctx, r) {
			return true
		}
	}
	return false
}

// mayRebuild acts on no other decision: a node that the ring has dropped ends when the sequencer
// says so.
func (h *Healer) mayRebuild(ctx context.Context, r *ring.Ring) bool {
	if !h.cfg.Engine.IsDamageLasting() {
		if h.hasReported {
			h.hasReported = false
			h.obstacle.Store(new(ops.Unconfirmed))
			takePoll(ctx, h.cfg.Ask, h.self, r, nil, nil)
		}
		return false
	}

	h.hasReported = true
	d := verdict.Decide(takePoll(ctx, h.cfg.Ask, h.self, r, nil, h.describeOwn()).addTo(h.diskFacts()))
	if d.Action == verdict.Rebuild {
		// If the others have just recovered from a fault that all have shared, so has this node.
		h.cfg.Engine.RecheckDamage(ctx)
		return ctx.Err() == nil && h.cfg.Engine.IsDamageLasting()
	}

	obstacle := obstacles[d.Reason]
	if obstacle != "" && *h.obstacle.Swap(&obstacle) != obstacle {
		h.cfg.Logger.Error("the data directory is damaged, and is not rebuilt",
			"cause", h.cfg.Engine.KnownDamage(), "advice", health.AdviseOnDamage(obstacle))
	}
	return false
}

func (h *Healer) diskFacts() verdict.Facts {
	e := h.cfg.Engine
	f := verdict.Facts{LacksMember: !e.CanRebuild(), IsWornOut: isWornOut(e.Rebuilds())}
	if e.IsDamageLasting() {
		f.Damage = verdict.Lasting
	} else if e.KnownDamage() != "" {
		f.Damage = verdict.Recent
	}
	return f
}

// removeFolders deletes the damaged files whose time is up, or whose space the rebuild needs. None
// go without a sound majority: after a second failure, they may be all that is left.
func (h *Healer) removeFolders(ctx context.Context, r *ring.Ring, folders map[string]time.Time) {
	e := h.cfg.Engine
	for name, since := range folders {
		isDue := h.isReady() && time.Since(since) >= h.cfg.Quarantine || e.Disk().Low()
		if !isDue || !takePoll(ctx, h.cfg.Ask, h.self, r, nil, h.describeOwn()).hasMajority() {
			continue
		}

		delete(folders, name)
		if err := e.RemoveDamagedFolder(name); err != nil {
			h.cfg.Logger.Warn("cannot delete the damaged files", "folder", name, "error", err)
		} else {
			h.cfg.Logger.Info("the damaged files were deleted", "folder", name)
		}
	}
}

func (h *Healer) isReady() bool {
	select {
	case <-h.cfg.Ready():
		return true
	default:
		return false
	}
}

func (h *Healer) describeOwn() *ops.Damage {
	cause := h.cfg.Engine.KnownDamage()
	if cause == "" {
		return nil
	}
	return &ops.Damage{Node: h.self.String(), Cause: cause, Obstacle: *h.obstacle.Load()}
}

// Answer answers Request.
func (h *Healer) Answer(_ context.Context, body []byte) ([]byte, error) {
	var q request
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	r := h.cfg.Ring()
	if r == nil {
		return nil, errStarting
	}

	var answer response
	if _, isMember := r.Member(q.Node); isMember {
		h.noteReport(q.Node, q.Damage)
		sound, err := h.listSound(r)
		if err != nil {
			return nil, err
		}
		answer = response{Sound: sound, Damaged: h.damagedNodes(), IsUnsure: true}
	} else if r.Epoch() < q.Epoch { // the sender may have joined since
		return nil, errUnsure
	} else {
		answer = h.answerForgotten(&q)
	}

	if r.Epoch() > q.Epoch {
		answer.Ring = r.Encode()
	}
	return msgpack.Marshal(answer)
}

var (
	errStarting = errors.New("this node is starting; try again")
	errUnsure   = errors.New("this node cannot tell yet; try again")
)

// damagedNodes returns the nodes that have lately reported lasting damage.
func (h *Healer) damagedNodes() (ids []ring.NodeID) {
	for id, r := range h.listReports() {
		if r.Obstacle != ops.Unconfirmed {
			ids = append(ids, id)
		}
	}
	return ids
}

// listSound returns the replicas that run here, and have all that they have acknowledged.
func (h *Healer) listSound(r *ring.Ring) (map[ring.ReplicaID]verdict.Sound, error) {
	e := h.cfg.Engine
	if e.IsDamageLasting() {
		return nil, nil
	}
	if e.KnownDamage() != "" { // an empty list would have the sender advise a restore
		return nil, errUnsure
	}

	sound := map[ring.ReplicaID]verdict.Sound{}
	records, err := e.Replicas()
	for _, rec := range records {
		a, _ := r.Group(rec.Group)
		if rep, here := a.On(h.self); !here || rep.ID != rec.Replica || e.MayHaveLost(rep.ID) {
			continue
		}
		hint, runs := h.cfg.Hint(rec.Group)
		if !runs {
			return nil, errStarting
		}
		voters, isJoint, err := replica.ReadVoters(e, rec.Group)
		if err != nil {
			return nil, err
		}
		if hint.Halted == "" && hint.Regressed == 0 && len(voters) > 0 {
			sound[rec.Replica] = verdict.Sound{Voters: voters, IsJoint: isJoint}
		}
	}
	return sound, err
}

func (h *Healer) noteReport(from ring.NodeID, d *ops.Damage) {
	for {
		old := h.reports.Load()
		next := maps.Clone(*old)
		delete(next, from)
		if d != nil {
			d.Node = from.String()
			next[from] = report{*d, time.Now()}
		}
		if h.reports.CompareAndSwap(old, &next) {
			return
		}
	}
}

func (h *Healer) listReports() map[ring.NodeID]report {
	fresh := maps.Clone(*h.reports.Load())
	maps.DeleteFunc(fresh, func(_ ring.NodeID, r report) bool { return time.Since(r.at) > reportLife })
	return fresh
}

// Describe returns the facts for doctor and the metrics.
func (h *Healer) Describe() ops.Files {
	e := h.cfg.Engine
	f := ops.Files{Damage: h.describeOwn(), Scrubbed: e.Scrubbed().UTC(),
		ScrubEvery: h.cfg.ScrubEvery, IsRebuilding: e.IsRebuilt() && !h.isReady()}
	for _, r := range h.listReports() {
		f.Reported = append(f.Reported, r.Damage)
	}

	for _, r := range e.Rebuilds() {
		if time.Since(r.At).Abs() < verdict.Window {
			f.Rebuilds = append(f.Rebuilds, ops.Rebuild{At: r.At, Cause: r.Cause,
				Folder: filepath.Join(e.Dir(), r.Folder)})
		}
	}
	if at := e.LastLoss(); time.Since(at).Abs() < verdict.Window {
		f.LostLog = at.UTC()
	}
	if at := e.LastSave(); time.Since(at).Abs() < verdict.Window {
		f.SavedLog = at.UTC()
	}
	return f
}
