package host

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/results"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/internal/cpu"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Host runs the activations of a node. It is the shard.Owner of the node's shards, and safe for
// concurrent use.
type Host struct {
	notices notices
	opts    Options
	log     *slog.Logger
	classes map[string]*class
	family  *class // serves more names; nil: none
	wide    *class // the one of classes that has Traits.Serves; nil: none
	counts  counters
	tail    tail.Hub
	began   time.Time // see clock

	shards [ring.MaxShards]atomic.Pointer[ownedShard]

	watch watch        // finds slow events on lanes
	jobs  chan job     // for idle workers
	free  atomic.Int64 // number of idle workers

	bytes atomic.Int64 // bytes of unanswered calls
	live  atomic.Int64 // number of activations
	crowd chan struct{}

	overloadEnd atomic.Int64 // a time of clock: see spareMemory

	activated chan struct{} // capacity 1; wakes the janitor
	ticked    atomic.Uint64 // number of the janitor's ticks

	maybeClosed chan struct{} // capacity 1; see ClosedObjects

	bucketIsDead atomic.Bool // see backupPatience
	claims       claims

	confinedOverflow atomic.Int64 // see run.holdOverflow

	limiter limiter // limits events on probation
	trials  trials
	cpu     *cpu.Gate
	results *results.Room

	gateways gateways // tracks the gateways that hold WebSockets

	// posting is the context of the deliveries of messages. It ends with the host.
	posting    context.Context
	endPosting context.CancelFunc
	postWaits  atomic.Bool // for Options.WorkBegins

	alarmMu    sync.Mutex // taken after a shard's lock, never before
	alarms     *alarm.Schedule
	alarmKick  chan struct{}
	alarmsDone chan struct{}
	reviewer   *reviewer

	workflowSteps sync.Map // by class: see stepsOf

	stopping     chan struct{} // see NoteStop
	stoppingOnce sync.Once
	quick        quickMethods

	mu     sync.Mutex // orders Opened and Close
	closed atomic.Bool
	stop   chan struct{}
	done   chan struct{}

	failedReadLogged atomic.Pointer[time.Time] // see logFailedRead
}

var _ shard.Owner = (*Host)(nil)

// New returns a host for the classes. The error names every invalid class. Close ends the host's
// goroutines.
func New(classes []actor.Class, opts Options) (*Host, error) {
	opts.fill()
	h := &Host{began: time.Now(), opts: opts, log: opts.Logger, classes: map[string]*class{},
		jobs: make(chan job), crowd: make(chan struct{}, 1), activated: make(chan struct{}, 1),
		alarms: alarm.NewSchedule(alarm.DefaultLimits), alarmKick: make(chan struct{}, 1),
		alarmsDone: make(chan struct{}), stop: make(chan struct{}), done: make(chan struct{}),
		maybeClosed: make(chan struct{}, 1), stopping: make(chan struct{})}
	h.watch.init()
	h.cpu = cpu.NewGate()
	h.results = results.New(opts.ResultBytes)
	if err := h.addClasses(classes); err != nil {
		return nil, err
	}
	h.posting, h.endPosting = context.WithCancel(context.Background())
	go h.janitor()
	go h.watch.run(h.stop)
	h.reviewer = newReviewer(h)
	h.postWaits.Store(opts.WorkBegins != nil)
	go h.alarmLoop()
	return h, nil
}

// Opened implements shard.Owner. A closed host ignores it.
func (h *Host) Opened(l shard.Lease) {
	sh := &ownedShard{h: h, lease: l, opened: h.clock(), firing: map[actor.ID]*alarmEvent{},
		changed: make(chan struct{}, 1)}
	sh.versions.recordRange, sh.work.using.recordRange = &versionRecords, &usesRecords
	sh.unfinished.recordRange = &importRecords
	sh.work.courier = courier{s: sh, overdue: map[messageID]*bundle{}}
	sh.t = tenure.New(l.Token(), func() *tenure.Activation {
		h.wakeJanitor()
		return sh.newActivation()
	})
	sh.t.UseClock(&mailboxClock{s: sh})
	if l.Orphaned() {
		sh.probation.orphan = nowMilli()
	}
	h.mu.Lock()
	if h.closed.Load() {
		sh = nil
	}
	old := h.shards[l.Shard()].Swap(sh)
	h.mu.Unlock()
	if old != nil {
		old.lose(nil)
	}
	if sh != nil {
		h.openAlarms(sh)
		h.signalClosed()
	}
}

// Applied implements shard.Owner.
func (h *Host) Applied(s ring.ShardID, t shard.Token, pos uint64) {
	if sh := h.shard(s, t); sh != nil {
		sh.applied(pos)
	}
}

// Confirmed implements shard.Owner.
func (h *Host) Confirmed(s ring.ShardID, t shard.Token, n uint64) {
	if sh := h.shard(s, t); sh != nil {
		sh.confirmed(n)
	}
}

// Lost implements shard.Owner. No more events begin under the token. Running events and replies at
// the output gate fail.
func (h *Host) Lost(s ring.ShardID, t shard.Token, why *shard.MovedError) {
	if sh := h.shard(s, t); sh != nil {
		h.shards[s].CompareAndSwap(sh, nil)
		sh.lose(why)
	}
}

func (h *Host) shard(s ring.ShardID, t shard.Token) *ownedShard {
	if int(s) >= len(h.shards) {
		return nil
	}
	if sh := h.shards[s].Load(); sh != nil && sh.lease.Token() == t {
		return sh
	}
	return nil
}

func (h *Host) each(fn func(*ownedShard)) {
	for i := range h.shards {
		if sh := h.shards[i].Load(); sh != nil {
			fn(sh)
		}
	}
}

// Evict drops the activation of an object as if it had been idle for long. It does nothing and
// returns false if there is none, if an event of it is in progress, or if it has unapplied writes
// or held replies.
func (h *Host) Evict(s ring.ShardID, id actor.ID) bool {
	if int(s) >= len(h.shards) {
		return false
	}
	sh := h.shards[s].Load()
	return sh != nil && sh.evictObject(id)
}

// Active reports whether an object is in memory here.
func (h *Host) Active(s ring.ShardID, id actor.ID) bool {
	if int(s) >= len(h.shards) {
		return false
	}
	sh := h.shards[s].Load()
	if sh == nil {
		return false
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.t.Active(id)
}

// Owns reports whether a shard is open here.
func (h *Host) Owns(s ring.ShardID) bool {
	return int(s) < len(h.shards) && h.shards[s].Load() != nil
}

// Close stops starting events, even on shards that are opened later, and waits for running events.
// When ctx ends, it cancels them: their contexts end, their writes are dropped, and their callers
// get MayHaveRun. The error then says how many events and replies were left.
func (h *Host) Close(ctx context.Context) error {
	h.mu.Lock()
	first := !h.closed.Swap(true)
	h.mu.Unlock()
	err := h.Drain(ctx)
	h.noteSurvival()
	h.each(func(sh *ownedShard) { sh.cut() })
	if first {
		close(h.stop)
		h.endPosting()
		h.tail.Close()
	}
	<-h.done
	<-h.alarmsDone
	<-h.watch.done
	return err
}
