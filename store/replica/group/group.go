package group

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Limits bounds a group's pending writes, in bytes. Zero fields take their defaults.
type Limits struct {
	Queue    int // unapplied batches, above which the lease is busy; default 32 MiB
	InFlight int // proposed but unapplied batches, above which the queue waits; default 16 MiB
	Entry    int // batches are combined into entries up to this size; default 512 KiB
}

// SetDefaults replaces zeros with the defaults.
func (l *Limits) SetDefaults() {
	l.Queue = cmp.Or(l.Queue, 32<<20)
	l.InFlight = cmp.Or(l.InFlight, 16<<20)
	l.Entry = cmp.Or(l.Entry, 512<<10)
}

// Config configures a Group.
type Config struct {
	Group ring.GroupID
	// Holder is the identity under which this replica acquires the token when it leads.
	// Holder.Replica is its Raft ID.
	Holder  shard.Holder
	Storage raft.Storage
	Applied uint64      // last index applied to the stored state
	Fence   shard.Fence // the fence stored with that state
	Epoch   ring.Epoch  // the newest known ring epoch; SetEpoch raises it
	Timing  Timing
	Limits  Limits
	// Clock bases the lease on promises. Without it, the lease means only that a majority was heard
	// from recently. See [Group.LeaseUntil].
	Clock bool
	Now   time.Duration // the node's clock
	// Ticks is the node's tick count when this replica starts. It lets all groups on a node send
	// their heartbeats in the same tick.
	Ticks int
	// Fresh is true if this process created the replica. Any other replica may have made a promise
	// in an earlier process, so it stays quiet for Timing.Promise.
	Fresh bool
	// MergeWrites lets an entry omit writes that are overwritten within the same entry.
	MergeWrites bool
	// Scratch is the buffer in which entries are encoded, and may be nil. Groups that run on one
	// goroutine should share it, because it keeps the size of the largest entry.
	Scratch *[]byte
	// Regressed is true if the log ends before the replica's own watermark, meaning that it lost
	// data. Such a replica starts halted. Merely withholding its vote would not be enough: it may
	// have forgotten a term, and its promises and acknowledgements would then bring back a deposed
	// leader.
	Regressed bool
	// Preferred marks the replica that the ring prefers as owner. It campaigns immediately and
	// keeps retrying for a while, so that leaders end up where the ring wants them when a group is
	// new or all its nodes start together. Thanks to PreVote, this does not disturb an existing
	// leader.
	//
	// The campaigning stops for good once the replica hears of a leader. A replica that just handed
	// over leadership knows no leader either, and must not compete with its successor.
	Preferred bool
	Logger    raft.Logger // see replica.RaftLogger
	// History records what takes effect, and may be nil. It must be up to date with Applied. The
	// Group takes ownership of it.
	History *shard.History
	// Born is the wall clock time at which Now was 0, in Unix milliseconds. It is used only for the
	// history's timestamps, never for decisions.
	Born int64
}

// A Group is the protocol core of one replica. It is a state machine: no method blocks, reads a
// clock or starts a goroutine. Call all methods from a single goroutine, and call Ready afterwards
// to collect the resulting work. One Ready may cover several inputs.
type Group struct {
	cfg   Config
	rn    *raft.RawNode
	now   time.Duration
	ticks int

	fence    shard.Fence // ahead of storage by the ApplyTasks not stored yet
	decided  uint64      // index of the last entry reflected in fence
	applied  uint64      // index up to which ApplyDone was called
	conf     *raftpb.ConfState
	epoch    ring.Epoch
	term     uint64
	leader   ring.ReplicaID
	target   Target
	lead     *leading // nil unless this replica leads
	promise  promiser
	declines bool // see Decline
	stalled  bool // see SetStalled
	probe    probe
	round    Round // the latest round marked or lifted

	sickness  func(ring.ReplicaID) bool // see SetSickness
	unfitness func(ring.ReplicaID) int  // see SetUnfitness
	retreat   retreat

	backoff   backoff
	unstored  unstored
	late      lateCommitIndex
	heardTick int // tick at which the leader was last heard from

	last    uint64 // index of the log's last entry, whether stored or not
	started uint64 // value of last when the replica started
	refused uint64 // number of messages dropped as impossible
	refusal string // why the last one was dropped

	commit uint64 // the commit index that Raft last reported
	// lastConf is the index of the last configuration change in the log. At startup it is the log's
	// last index, because any stored entry might be a change.
	lastConf uint64
	// storedConf is like lastConf, but covers only the durable part of the log. It never points
	// past the log's end.
	storedConf uint64
	answers    []Ping // replies held back by answerOrHold

	out      Output  // returned by Ready
	lost     []Event // pending for the next Ready, like events, pings and proposed
	events   []Event
	pings    []Ping
	call     *raftpb.Message // see AbandonLog; nil if there is none
	proposed int
	failed   error
	cmd      shard.Command // reused by decide

	tasks      []*ApplyTask // see Recycle
	keptWrites int          // total capacity of their Writes

	stillOrphaned bool // the last command was this process's acquire after an owner died

	releasedBy ring.NodeID // see ReleasedBy
}

// New starts a replica from its storage.
func New(cfg Config) (*Group, error) {
	cfg.Limits.SetDefaults()
	if cfg.Scratch == nil {
		cfg.Scratch = new([]byte)
	}
	hs, conf, err := cfg.Storage.InitialState()
	if err != nil {
		return nil, fmt.Errorf("%s: reading the log's state: %w", cfg.Group, err)
	}
	rn, err := raft.NewRawNode(&raft.Config{
		ID:                       uint64(cfg.Holder.Replica),
		ElectionTick:             cfg.Timing.ElectionTicks,
		HeartbeatTick:            cfg.Timing.HeartbeatTicks,
		Storage:                  cfg.Storage,
		Applied:                  cfg.Applied,
		AsyncStorageWrites:       true,
		MaxSizePerMsg:            1 << 20,
		MaxCommittedSizePerReady: 8 << 20,
		// This exceeds Limits.InFlight, so the queue waits first and Raft never drops a proposal
		// because of its size.
		MaxUncommittedEntriesSize: 64 << 20,
		MaxInflightMsgs:           256,
		MaxInflightBytes:          32 << 20,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
		Logger:                    cfg.Logger,
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.Group, err)
	}
	g := &Group{
		cfg:     cfg,
		rn:      rn,
		fence:   cfg.Fence,
		decided: cfg.Applied,
		applied: cfg.Applied,
		conf:    conf,
		epoch:   cfg.Epoch,
		term:    hs.GetTerm(),
		commit:  hs.GetCommit(),
		now:     cfg.Now,
	}
	if g.last, err = cfg.Storage.LastIndex(); err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.Group, err)
	}
	g.lastConf, g.storedConf, g.started = g.last, g.last, g.last
	if !cfg.Fresh {
		g.promise.quiet = cfg.Now + cfg.Timing.Promise
	}
	if cfg.Regressed {
		g.halt(errRegressed)
	}
	return g, nil
}

var errRegressed = errors.New("it has lost what it had written, and waits to be rebuilt")

// Tick advances Raft's time by one tick. After a pause, call it once or twice rather than for every
// missed tick, or followers will campaign.
func (g *Group) Tick(now time.Duration) {
	g.now = now
	g.ticks++
	g.FlushCommit()
	g.releaseHeldVotes()
	g.tickRaft()
	if g.leader != 0 && g.lead == nil && g.ticks-g.heardTick >= g.cfg.Timing.ElectionTicks &&
		!g.leaderChanged() {
		// Raft forgets a silent leader only when it campaigns, which a learner never does. The
		// learner would keep directing callers to a dead leader, and would not let other replicas
		// tell it what is committed (see learnCommitted).
		_ = g.rn.ForgetLeader()
	}
	if g.cfg.Preferred && g.leader == 0 && g.ticks < 2*g.cfg.Timing.ElectionTicks &&
		g.ticks%g.cfg.Timing.HeartbeatTicks == 0 && !g.leaderChanged() {
		g.Campaign()
	}
	if g.lead != nil {
		g.tickLeading()
	}
}

// tickRaft advances Raft's time. A replica must not campaign while bound by a promise or while its
// disk is stalled. Its election timer keeps running regardless, so that the next election is not
// delayed any further.
func (g *Group) tickRaft() {
	switch {
	case g.lead != nil && !g.inStep():
	case g.backoff.skips(g.ticks):
	case (g.stalled || g.promised()) && !g.stillLeads(), g.defersElection() && !g.stillLeads():
		g.rn.TickQuiesced()
	default:
		g.rn.Tick()
	}
}

// inStep reports whether a leader's ticks are aligned with the other groups on this node. A new
// leader skips its first ticks until their heartbeats are due, so that all heartbeats and promise
// requests share one frame per peer instead of being spread over several ticks. This delays the
// first heartbeat by less than one interval, which is harmless because the leader already sent its
// first append.
func (g *Group) inStep() bool {
	l, n := g.lead, g.cfg.Timing.HeartbeatTicks
	l.inStep = l.inStep || (g.ticks+g.cfg.Ticks)%n == 1%n
	return l.inStep
}

// Step handles a message from another replica in the group, or an Append task's response addressed
// to this replica.
func (g *Group) Step(now time.Duration, m *raftpb.Message) {
	g.now = now
	if g.failed != nil {
		return
	}
	if m.GetFrom() != uint64(g.cfg.Holder.Replica) {
		if why := g.impossible(m); why != "" {
			g.refuse(why)
			return
		}
		g.shareCommitted(m)
		g.excuseSplitVote(m)
		if g.withhold(m) {
			return
		}
	}
	if m.GetFrom() == uint64(g.leader) {
		g.heardTick = g.ticks
	}
	if m.GetType() == raftpb.MsgApp && len(m.GetEntries()) > 0 {
		g.stepAppend(m)
		return
	}
	if l := g.lead; l != nil && m.GetTerm() == l.term {
		switch m.GetType() {
		case raftpb.MsgAppResp, raftpb.MsgHeartbeatResp:
			l.heard[ring.ReplicaID(m.GetFrom())] = now
		}
	}
	// Raft returns an error for a message it cannot use, such as one from an unknown peer or a
	// dropped proposal. Its state is unchanged in that case.
	_ = g.rn.Step(m)
}

func (g *Group) refuse(why string) {
	g.refused++
	g.refusal = why
}

// Campaign starts an election now. It does nothing while the replica is bound by a promise, and is
// harmless while there is a leader. A candidate continues its current election, because starting
// another would discard the votes in flight.
func (g *Group) Campaign() {
	if !g.stalled && !g.promised() &&
		g.rn.BasicStatus().RaftState != raft.StateCandidate {
		_ = g.rn.Campaign()
	}
}

// Decline makes the replica decline leadership: it says so with every promise, and ignores calls to
// campaign. Call it when the node is about to stop.
//
// If this replica leads, it is about to hand over, so it immediately requests new promises. Only a
// replica that answers them may take over. An older answer might come from a process that has since
// restarted, and which would ignore a call to campaign during its quiet period.
func (g *Group) Decline() {
	g.declines = true
	if l := g.lead; l != nil {
		l.fresh = l.asked
		g.requestPromises()
	}
}

// SetEpoch records the newest ring's epoch, which later acquires will carry.
func (g *Group) SetEpoch(e ring.Epoch) { g.epoch = max(g.epoch, e) }

// ReportUnreachable reports that a message to a replica could not be sent.
func (g *Group) ReportUnreachable(r ring.ReplicaID) {
	if g.lead != nil {
		g.lead.gone[r] = g.now
	}
	g.rn.ReportUnreachable(uint64(r))
}

// ReportSnapshot reports whether sending a snapshot to a replica succeeded.
func (g *Group) ReportSnapshot(r ring.ReplicaID, ok bool) {
	status := raft.SnapshotFinish
	if !ok {
		status = raft.SnapshotFailure
	}
	g.rn.ReportSnapshot(uint64(r), status)
}

// Leader returns the group's leader as far as this replica knows, or 0 if unknown.
func (g *Group) Leader() ring.ReplicaID { return g.leader }

// Leads reports whether this replica is the leader.
func (g *Group) Leads() bool { return g.lead != nil }

// Term returns this replica's current Raft term.
func (g *Group) Term() uint64 { return g.term }

// Fence returns the fence after all entries handed out in ApplyTasks.
func (g *Group) Fence() shard.Fence { return g.fence }

// ReleasedBy returns the node that handed the shard over to the fence's holder. It returns 0 after
// a failover, or if the acquire predates this replica's start or its last snapshot.
func (g *Group) ReleasedBy() ring.NodeID { return g.releasedBy }

// History returns the record of what took effect on this replica, or nil. It is ahead of storage by
// the ApplyTasks not stored yet.
func (g *Group) History() *shard.History { return g.cfg.History }

// Applied returns the index up to which ApplyDone was called. The stored state may lag behind; see
// [Output].
func (g *Group) Applied() uint64 { return g.applied }

// Voters returns the voters in the applied configuration.
func (g *Group) Voters() []uint64 { return g.conf.GetVoters() }

// Waiting returns the size in bytes of the batches submitted but not yet applied.
func (g *Group) Waiting() int {
	if g.lead == nil {
		return 0
	}
	return g.lead.queued + g.lead.inFlight
}

// Err returns the reason why the replica halted, or nil. A halted replica accepts no input and
// produces no output.
func (g *Group) Err() error { return g.failed }

// AppendDone reports that an Append task is durable. It calls send for each response addressed to
// another replica.
func (g *Group) AppendDone(now time.Duration, m *raftpb.Message, send func(*raftpb.Message)) {
	g.now = now
	if m == g.unstored.rewrite {
		g.unstored.rewrite = nil
	}
	if s := m.GetSnapshot(); !raft.IsEmptySnap(s) {
		g.installed(s)
	}
	g.noteStoredConf(m)
	for _, r := range m.GetResponses() {
		if r.GetTo() == uint64(g.cfg.Holder.Replica) {
			g.Step(now, r)
		} else {
			send(r)
		}
	}
}

// installed adopts the fence, index and configuration from a snapshot that is now stored.
func (g *Group) installed(s *raftpb.Snapshot) {
	fence, err := SnapshotFence(s)
	if err != nil {
		g.halt(err)
		return
	}
	g.endToken("a snapshot was installed")
	g.fence = fence
	g.releasedBy = 0
	g.applied = s.GetMetadata().GetIndex()
	g.decided = g.applied
	g.conf = s.GetMetadata().GetConfState()
	if g.cfg.History != nil {
		g.cfg.History = SnapshotHistory(s, fence)
	}
}

// ApplyDone reports that a task is stored, or that its writes are already visible to the owner's
// reads. [Output] explains when the latter is allowed.
func (g *Group) ApplyDone(now time.Duration, t *ApplyTask) {
	g.now = now
	g.applied = t.Index
	_ = g.rn.Step(t.Done)
	g.releaseAnswers()
	l := g.lead
	if l == nil {
		return
	}
	if t.opened != 0 && l.token == t.opened && l.state == granted {
		l.state = open
		g.events = append(g.events,
			Event{Kind: EventOpened, Token: l.token, Epoch: l.epoch, Orphaned: l.orphaned})
	}
	if t.pos != 0 && l.token == t.token && l.state == open {
		l.appliedUpTo(t.pos)
		g.reportApplied(t.pos)
	}
}

// HasReady reports whether Ready has work to return.
func (g *Group) HasReady() bool {
	if len(g.lost) > 0 || len(g.events) > 0 || len(g.pings) > 0 || g.call != nil {
		return true
	}
	return g.failed == nil && (g.rn.HasReady() || g.canPropose())
}

// Ready proposes the queued batches and returns the work to do. The Output is valid until the next
// call to Ready, but the caller may retain its messages and tasks.
func (g *Group) Ready() *Output {
	g.out.reset()
	if g.failed == nil {
		g.propose()
	}
	for g.failed == nil && g.rn.HasReady() {
		g.handleReady(g.rn.Ready())
	}
	g.unstored.stepped = false
	g.out.Lost = append(g.out.Lost, g.lost...)
	g.out.Events = append(g.out.Events, g.events...)
	if g.call != nil {
		g.out.Send, g.call = append(g.out.Send, g.call), nil
	}
	for _, p := range g.pings {
		g.answerOrHold(p)
	}
	g.lost, g.events, g.pings = g.lost[:0], g.events[:0], g.pings[:0]
	g.out.Proposed, g.proposed = g.proposed, 0
	return &g.out
}

func (g *Group) handleReady(rd raft.Ready) {
	term := g.term
	if rd.HardState != nil && !raft.IsEmptyHardState(rd.HardState) {
		g.term, g.commit = rd.HardState.GetTerm(), rd.HardState.GetCommit()
	}
	if rd.SoftState != nil {
		g.leader, g.heardTick = ring.ReplicaID(rd.SoftState.Lead), g.ticks
		g.cfg.Preferred = g.cfg.Preferred && g.leader == 0
	}
	g.backoff.noteTerm(g.ticks, g.term != term, g.leader != 0)
	g.observeRole(rd.SoftState)
	for _, rs := range rd.ReadStates {
		g.confirmed(rs.RequestCtx)
	}
	var votes []*raftpb.Message // vote requests
	for _, m := range rd.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			// Hold vote requests until the new term is on disk, although Raft would send them
			// earlier. Otherwise a candidate could win, restart, forget the term and win it again.
			// Two different entries would then share an index and term, and Raft would treat
			// different logs as equal.
			m.Responses, votes = append(m.Responses, votes...), nil
			m.Responses = slices.DeleteFunc(m.Responses, g.answerPreVote)
			g.out.Append = append(g.out.Append, m)
			if s := m.GetSnapshot(); !raft.IsEmptySnap(s) { // the entries follow it
				g.last = s.GetMetadata().GetIndex()
			}
			for _, e := range m.GetEntries() {
				if e.GetIndex() <= g.last {
					g.unstored.rewrite = m
				}
				g.last = e.GetIndex()
				if e.GetType() != raftpb.EntryNormal {
					g.lastConf = e.GetIndex()
				}
			}
		case raft.LocalApplyThread:
			g.out.Apply = append(g.out.Apply, g.decide(m))
		default:
			g.attachWaiver(m)
			if m.GetType() == raftpb.MsgVote {
				votes = append(votes, m)
				continue
			}
			g.out.Send = append(g.out.Send, m)
		}
	}
	g.out.Send = append(g.out.Send, votes...)
}

// halt stops this replica without affecting any other. An undecodable entry must not be skipped, or
// replicas would diverge. Nor may it cause a panic, which would crash every node holding a replica.
func (g *Group) halt(err error) {
	if g.failed == nil {
		g.endToken("the replica halted")
		g.failed = err
	}
}

// LogKeep returns the index up to which the log may be truncated, given its first index and its
// size. Once the size exceeds limit, it drops half the applied entries, keeping the rest for
// returning replicas. Everything up to the applied index must be stored before truncating.
func (g *Group) LogKeep(first uint64, size, limit int) (upTo uint64, ok bool) {
	if size <= limit || g.applied <= first {
		return 0, false
	}
	upTo = first + (g.applied-first)/2
	return upTo, upTo > first
}

// LogSpread returns the index up to which the log is applied here and, if this replica leads,
// stored on every other replica. A follower does not know the other replicas' progress.
func (g *Group) LogSpread() uint64 {
	upTo := g.applied
	if g.lead != nil {
		g.rn.WithProgress(func(_ uint64, _ raft.ProgressType, pr tracker.Progress) {
			upTo = min(upTo, pr.Match)
		})
	}
	return upTo
}

// LeaseUntil returns the open token and the time, on the node's clock, at which its lease expires
// unless further messages arrive. Both results are zero if there is no open token.
//
// With Config.Clock, no other replica can lead before that time, even if this one is cut off or
// paused. Without it, the lease expires one election timeout after a majority was last heard from,
// and proves nothing.
func (g *Group) LeaseUntil() (shard.Token, time.Duration) {
	l := g.lead
	if l == nil || l.state != open {
		return 0, 0
	}
	if g.cfg.Clock {
		return l.token, g.promisedUntil()
	}
	at := l.quorumHeard(g.conf, uint64(g.cfg.Holder.Replica))
	if at == math.MaxInt64 {
		return l.token, math.MaxInt64
	}
	return l.token, at + g.cfg.Timing.Election()
}

// Conf returns the applied configuration. The caller must not modify it.
func (g *Group) Conf() *raftpb.ConfState { return g.conf }
