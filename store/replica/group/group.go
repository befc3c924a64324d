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

// Limits of one group, in bytes. Zero means the default.
type Limits struct {
	Queue    int // batches that are not applied yet; above it, the lease is busy. Default 32 MiB.
	InFlight int // proposed and not yet applied; above it, the queue waits. Default 16 MiB.
	Entry    int // batches are combined into one entry up to this size. Default 512 KiB.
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
	// Holder acquires the token if this replica leads. Holder.Replica is the replica's ID in Raft.
	Holder  shard.Holder
	Storage raft.Storage
	Applied uint64      // last index applied to the stored state
	Fence   shard.Fence // as stored with that state
	Epoch   ring.Epoch  // of the newest ring known; SetEpoch raises it
	Timing  Timing
	Limits  Limits
	// Clock makes the lease rest on promises. Without it, the lease only means that a majority has
	// been heard recently. See LeaseUntil.
	Clock bool
	Now   time.Duration // the node's clock
	// Ticks is the node's tick count when this replica starts. With it, all groups of a node send
	// their heartbeats in the same tick.
	Ticks int
	// Fresh says that this process has created the replica. Any other replica may have made a
	// promise in an earlier process, so it stays quiet for Timing.Promise.
	Fresh bool
	// MergeWrites lets an entry omit writes that it overwrites itself.
	MergeWrites bool
	// Regressed says that the log ends before the replica's own watermark. Such a replica starts
	// halted. It is not enough that it gives no vote: it may have forgotten a term, and then its
	// promises and acknowledgements would bring a deposed leader back.
	Regressed bool
	// Preferred makes the replica that the ring prefers campaign at once, and again for a while.
	// When a group is new, or all its nodes start together, leaders are then where the ring wants
	// them. With PreVote this disturbs no leader. It ends for good when the replica first hears of
	// a leader: a replica that has just handed over leadership also knows no leader, and must not
	// compete with its successor.
	Preferred bool
	Logger    raft.Logger // see replica.RaftLogger
	// History records what takes effect; nil records nothing. It must have reached Applied, and
	// belongs to the Group from then on.
	History *shard.History
	// Born is the wall clock when Now was 0, in milliseconds since 1970. Only the times in the
	// history use it; no decision depends on it.
	Born int64
}

// Group is the protocol core of one replica. It is a state machine: no method blocks, reads a clock
// or starts a goroutine. Call all methods from one goroutine, and then call Ready for the work that
// follows. Several inputs may share one Ready.
type Group struct {
	cfg   Config
	rn    *raft.RawNode
	now   time.Duration
	ticks int

	fence    shard.Fence // decided: ahead of storage by the ApplyTasks that are not stored yet
	decided  uint64      // index of the last entry that fence includes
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
	round    Round // the latest that was marked or lifted

	sickness  func(ring.ReplicaID) bool // see SetSickness
	unfitness func(ring.ReplicaID) int  // see SetUnfitness
	retreat   retreat

	backoff   backoff
	unstored  unstored
	late      lateCommitIndex
	heardTick int // tick at which the leader was last heard

	last    uint64 // index of the log's last entry, stored or not yet
	started uint64 // last when the replica started
	refused uint64 // number of messages dropped by impossible
	refusal string // why the last one was dropped

	commit uint64 // the commit index that Raft last reported
	// lastConf is the index of the last configuration change in the log. For a log read at the
	// start it is the last index, because any of those entries may be a change.
	lastConf uint64
	// storedConf is like lastConf, for the durable part of the log. It is never past the log's end.
	storedConf uint64
	answers    []Ping // replies held back by answerOrHold

	out      Output  // returned by Ready
	lost     []Event // for the next Ready, as are events, pings and proposed
	events   []Event
	pings    []Ping
	call     *raftpb.Message // see AbandonLog; nil if there is none
	proposed int
	failed   error
	cmd      shard.Command // reused by decide

	tasks      []*ApplyTask // see Recycle
	keptWrites int          // the capacity of their Writes

	stillOrphaned bool // the last command was this process's acquire after an owner's death

	releasedBy ring.NodeID // see ReleasedBy
}

// New starts a replica from its storage.
func New(cfg Config) (*Group, error) {
	cfg.Limits.SetDefaults()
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
		// This is above Limits.InFlight. So the queue waits, and Raft never drops a proposal for
		// its size.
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

// Tick advances Raft's time by one tick. After a pause, call it once or twice and not for each tick
// missed, or followers campaign.
func (g *Group) Tick(now time.Duration) {
	g.now = now
	g.ticks++
	g.FlushCommit()
	g.unhold()
	g.tickRaft()
	if g.leader != 0 && g.lead == nil && g.ticks-g.heardTick >= g.cfg.Timing.ElectionTicks &&
		!g.leaderChanged() {
		// Raft forgets a silent leader only when it campaigns, and a learner never campaigns. It
		// would go on naming a dead leader to callers, and would not accept from others what is
		// committed (see learnCommitted).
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

// tickRaft advances Raft's time. A replica must not campaign while a promise binds it or its disk
// stalls. Its election timer still runs, so that the next election is not delayed as well.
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

// inStep delays the first ticks of a new leader until the heartbeats of all groups on this node are
// due. Then these, and the requests for promises, leave in one frame for each node and not in one
// for each tick. The first heartbeat is late by less than one interval. That does no harm: the
// leader has already sent its first append.
func (g *Group) inStep() bool {
	l, n := g.lead, g.cfg.Timing.HeartbeatTicks
	l.inStep = l.inStep || (g.ticks+g.cfg.Ticks)%n == 1%n
	return l.inStep
}

// Step handles a message from another replica of the group, or a response from an Append task that
// is addressed to this replica.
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
	// Raft returns an error for a message that it has no use for: from an unknown peer, or a
	// proposal that it drops. Nothing has changed then.
	_ = g.rn.Step(m)
}

func (g *Group) refuse(why string) {
	g.refused++
	g.refusal = why
}

// Campaign starts an election now. It does nothing while a promise binds the replica, and is
// harmless while there is a leader. A candidate continues its present election: a new one would
// discard the votes that are on their way.
func (g *Group) Campaign() {
	if !g.stalled && !g.promised() &&
		g.rn.BasicStatus().RaftState != raft.StateCandidate {
		_ = g.rn.Campaign()
	}
}

// Decline makes the replica decline leadership: it says so with every promise, and ignores a call
// to campaign. Call it when the node is about to stop. If this replica leads, it is about to hand
// over. So it asks for new promises at once, and only a replica that answers these may take over.
// An older answer may come from a process that has ended. The restarted process begins with a quiet
// time, and would not follow a call to campaign.
func (g *Group) Decline() {
	g.declines = true
	if l := g.lead; l != nil {
		l.fresh = l.asked
		g.requestPromises()
	}
}

// SetEpoch reports the epoch of the newest ring. Later acquires carry it.
func (g *Group) SetEpoch(e ring.Epoch) { g.epoch = max(g.epoch, e) }

// ReportUnreachable reports that a message to a replica could not be sent.
func (g *Group) ReportUnreachable(r ring.ReplicaID) {
	if g.lead != nil {
		g.lead.gone[r] = g.now
	}
	g.rn.ReportUnreachable(uint64(r))
}

// ReportSnapshot reports how the transfer of a snapshot ended.
func (g *Group) ReportSnapshot(r ring.ReplicaID, ok bool) {
	status := raft.SnapshotFinish
	if !ok {
		status = raft.SnapshotFailure
	}
	g.rn.ReportSnapshot(uint64(r), status)
}

// Leader is the leader of the group as far as this replica knows, 0 if unknown.
func (g *Group) Leader() ring.ReplicaID { return g.leader }

// Leads reports whether this replica leads.
func (g *Group) Leads() bool { return g.lead != nil }

// Term is Raft's current term on this replica.
func (g *Group) Term() uint64 { return g.term }

// Fence is the fence after all entries handed out in ApplyTasks.
func (g *Group) Fence() shard.Fence { return g.fence }

// ReleasedBy is the node that handed the shard over to the fence's holder. It is 0 after a
// failover, and if this replica has not seen the acquire since its start or its last snapshot.
func (g *Group) ReleasedBy() ring.NodeID { return g.releasedBy }

// History is the record of what has taken effect here, or nil. It is ahead of storage by the
// ApplyTasks that are not stored yet.
func (g *Group) History() *shard.History { return g.cfg.History }

// Applied is the index up to which ApplyDone was called. The stored state may be behind; see
// Output.
func (g *Group) Applied() uint64 { return g.applied }

// Voters are the voters of the applied configuration.
func (g *Group) Voters() []uint64 { return g.conf.GetVoters() }

// Waiting is the size of the batches that are submitted and not yet applied, in bytes.
func (g *Group) Waiting() int {
	if g.lead == nil {
		return 0
	}
	return g.lead.queued + g.lead.inFlight
}

// Err is why the replica halted, or nil. A halted replica neither accepts nor produces anything.
func (g *Group) Err() error { return g.failed }

// AppendDone reports that an Append task is durable. It passes the responses for other replicas to
// send.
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

// installed adopts the fence, index and configuration of a snapshot that is now in storage.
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

// ApplyDone reports that a task is stored, or that the owner's reads already see its writes. Output
// says when the latter is allowed.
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

// Ready proposes queued batches and returns the work to do. The Output is valid until the next call
// of Ready. The caller may keep the messages and tasks in it.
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
	var votes []*raftpb.Message // requests for votes
	for _, m := range rd.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			// A request for a vote must not leave before the new term is on disk. Raft would send
			// it earlier. A candidate that won, restarted and had forgotten the term could win that
			// term again. Then two different entries would have the same index and term, and Raft
			// would treat different logs as equal.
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

// halt stops this replica and no other. An entry that cannot be decoded must not be skipped, or
// copies would differ. It must not cause a panic either, because that would crash every node with a
// replica.
func (g *Group) halt(err error) {
	if g.failed == nil {
		g.endToken("the replica halted")
		g.failed = err
	}
}

// LogKeep returns the index up to which the log may be truncated, given its first index and its
// size. If the size is above limit, it drops half of the applied entries and keeps the rest for
// replicas that come back. Everything up to the applied index must be stored before the log is
// truncated.
func (g *Group) LogKeep(first uint64, size, limit int) (upTo uint64, ok bool) {
	if size <= limit || g.applied <= first {
		return 0, false
	}
	upTo = first + (g.applied-first)/2
	return upTo, upTo > first
}

// LogSpread returns the index up to which the log is applied here and, if this replica leads,
// stored on every other replica. A follower does not know what the others have.
func (g *Group) LogSpread() uint64 {
	upTo := g.applied
	if g.lead != nil {
		g.rn.WithProgress(func(_ uint64, _ raft.ProgressType, pr tracker.Progress) {
			upTo = min(upTo, pr.Match)
		})
	}
	return upTo
}

// LeaseUntil returns the open token and when its lease ends, by the node's clock, if no further
// message arrives. With Config.Clock no other replica leads before then, even if this one is cut
// off or paused. Without it, the lease ends one election timeout after a majority was last heard,
// and proves nothing. Both results are zero if there is no open token.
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

// Conf is the configuration that the group has applied. The caller must not change it.
func (g *Group) Conf() *raftpb.ConfState { return g.conf }
