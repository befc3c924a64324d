package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/results"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/internal/cpu"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/store/shard"
)

// Options of a Host. Zero fields mean the defaults.
type Options struct {
	Logger *slog.Logger // default slog.Default()
	// Objects makes references for objects that call others. [Chain] reads the context of such a
	// call. If Objects is nil, the calls are refused.
	Objects func(actor.ID) actor.Ref
	// Find reads an index in all shards, for actor.State.Find. [Chain] reads its context. If Find
	// is nil, that fails.
	Find func(context.Context, actor.Query) ([]actor.Found, error)
	// Fetch, if set, supplies an object's data before its first event here. The event waits for it,
	// and fails if Fetch does.
	Fetch Fetch
	// Bookmarks finds restore points for the code of objects. If it is nil, there is no backup.
	Bookmarks func() Bookmarks
	// NoAutostart makes the host ignore actor.Autostart.
	NoAutostart bool
	// Skim checks the bytes of an argument before they are decoded into a value of the type, and
	// refuses input that is unsafe to decode. If it is nil, nothing is refused.
	Skim func(actor.Encoding, reflect.Type, []byte) error
	// Authorize may refuse a request with an error, whose text its caller sees. It runs before the
	// event is queued and delays other calls, so it must not block. If it is nil, nothing is
	// refused.
	Authorize func(context.Context, actor.Access) error
	// Cluster returns the cluster's ID, which is part of each message's origin. It must be known
	// before a shard is opened. If it is nil, the ID is zero.
	Cluster func() ring.ClusterID
	// ShardOf returns the shard of an object, for actor.Autostart. If it is nil, that is shard 0.
	ShardOf func(actor.ID) ring.ShardID
	// Shards returns how many shards the cluster has. If it is nil, this host owns them all.
	Shards func() int
	// ClockIsFar reports whether this node's clock is far from those of the other members. Nothing
	// expires while it is. It must not block, and may be nil.
	ClockIsFar func() bool
	// ClockIsUnsafe reports whether this node's clock is known to be wrong, or not checked yet. No
	// due work begins while it is, and other events wait for the next owner for a while. It is called
	// for every event, must not block, and may be nil.
	ClockIsUnsafe func() bool
	// WorkBegins, if not nil, is closed when background work may begin: whatever falls due, messages
	// and Autostart. Calls run before.
	WorkBegins <-chan struct{}
	// WorkWaits reports whether due work must wait again for now. It is called only after
	// WorkBegins, must not block, and may be nil.
	WorkWaits func() bool
	// IsUpgraded reports whether every member reads the records of this release. It must take no
	// lock. If it is nil, they all do.
	IsUpgraded func() bool
	// Processes tells an owner that was only cut off from one that died. If it is nil, both count
	// as dead.
	Processes Processes
	// Code says whose code an object runs, for its quarantine. It must take no lock, and may be nil.
	Code func(actor.ID) Code

	// Measured is called for a sample of events, with how long each waited for its turn, ran, and
	// waited until its reply could leave. If it is nil, nothing is measured. It must not block.
	Measured func(queue, run, gate time.Duration)

	// Reserved reports whether a class is the node's own. Its objects take only Call.Visit, and
	// tails and lists of classes leave it out. nil: none is.
	Reserved func(class string) bool
	// Essential names the classes that may store data while the disks are short of space.
	Essential []string

	// TempDir is where large events keep their values. "": the system's directory for such files.
	TempDir string
	// Disk returns the space of the disk of TempDir and the shards, if known. It may be nil.
	Disk func() (_ limit.Disk, known bool)
	// BackupLags reports whether the log that is kept for the backup will soon reach its limit. It
	// may be nil.
	BackupLags func(context.Context) bool
	// StoreLags reports whether earlier writes wait in memory for the disk. It may be nil.
	StoreLags func() bool
	// LargeEvent is called when an event proves large, and ended when that is over. It may be nil.
	LargeEvent func() (ended func())
	// MaxEventBytes bounds what an event writes between two commits. Default limit.MaxEvent.
	MaxEventBytes int

	IdleTimeout time.Duration // for classes that set none; default 1 min
	// MailboxLimit is for classes that set none: how many calls of one object may wait besides the
	// running one. Default 4,096.
	MailboxLimit int
	// MailboxBytes bounds the bytes of these calls and of their held replies. Default 64 MiB. An
	// object without calls accepts one of any size.
	MailboxBytes int
	// If the first call of a mailbox has waited for longer than MailboxAge, no more calls are
	// accepted. Default 30 s.
	MailboxAge  time.Duration
	MailboxRate int // calls accepted per object in ten Ticks; default 1,000,000
	// An object's next event waits while its held replies have more bytes than HeldBytes. Default
	// 16 MiB.
	HeldBytes  int
	CacheBytes int   // bytes of stored values kept in memory per activation; default 64 KiB
	MaxBytes   int64 // bytes of all unanswered calls of the node; default 512 MiB
	// Memory, if not zero, lowers MaxBytes on a small node: see admitsCall.
	Memory memory.Limits
	// ResultBytes is the room for results that are not sent yet. Its default follows from Memory.
	ResultBytes int64
	// With more activations than MaxActivations, idle ones are dropped early. Default 200,000.
	MaxActivations int
	Tick           time.Duration // time between two searches for idle activations; default 1 s
	CommitTimeout  time.Duration // how long a batch may wait for room in the lease; default 30 s
	SectionTimeout time.Duration // how long a critical section may take; default 30 s
	AlarmTimeout   time.Duration // how long the handler of an alarm may take; default 15 min
}

func (o *Options) isUpgraded() bool { return o.IsUpgraded == nil || o.IsUpgraded() }

func (o *Options) fill() {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	def(&o.IdleTimeout, time.Minute)
	def(&o.MailboxLimit, 4096)
	def(&o.MailboxBytes, 64<<20)
	def(&o.MailboxAge, 30*time.Second)
	def(&o.MailboxRate, 1_000_000)
	def(&o.HeldBytes, 16<<20)
	def(&o.CacheBytes, 64<<10)
	def(&o.MaxBytes, 512<<20)
	def(&o.ResultBytes, results.DefaultSize(o.Memory))
	def(&o.MaxEventBytes, limit.MaxEvent)
	def(&o.MaxActivations, 200_000)
	def(&o.Tick, time.Second)
	def(&o.CommitTimeout, 30*time.Second)
	def(&o.SectionTimeout, 30*time.Second)
	def(&o.AlarmTimeout, 15*time.Minute)
}

func def[T int | int64 | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}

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

type class struct {
	actor.Class
	policy  tenure.Policy
	methods map[string]*method

	reserved     bool // see Options.Reserved
	steps        stepLimiter
	runs         runCounters
	constructors constructorCounts
	ownMessages  atomic.Uint64 // delivered from its objects here to others of the class

	movesAlarm sync.Once // logs once that a constructor moves its alarm
	tooOld     sync.Once // logs once that alarms wait because their objects have newer state

	repeats sync.Map    // has the methods of which limiting.warnOfRepeats has warned
	limited atomic.Bool // limiting.report has named one of its methods
}

type method struct {
	*actor.Method
	pace pace
}

// method returns nil if callers cannot call a method of that name.
func (cl *class) method(name string) *method {
	if m := cl.methods[name]; m != nil {
		return m
	}
	other, ok := cl.Method(name) // see actor.DefineTable
	if !ok {
		return nil
	}
	m := &method{Method: other}
	m.pace.waited() // nothing is known of it, so it must not run on a lane
	return m
}

func newClass(c actor.Class, p tenure.Policy) *class {
	cl := &class{Class: c, policy: p, methods: make(map[string]*method)}
	cl.steps.limit, _ = c.Options().Traits.StepLimit()
	for _, name := range c.Methods() {
		if m, ok := c.Method(name); ok {
			cl.methods[name] = &method{Method: m}
		}
	}
	return cl
}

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
	var errs []error
	for _, c := range classes {
		if err := c.Err(); err != nil {
			errs = append(errs, err)
			continue
		}
		h.warnOfUncallable(c)
		if c.Options().Family != nil && h.family == nil {
			h.family = newClass(c, h.policy(c.Options()))
			continue
		}
		if h.classes[c.Name()] != nil {
			errs = append(errs,
				fmt.Errorf("class %s is given twice: each class needs a unique name",
					c.Name()))
			continue
		}
		h.classes[c.Name()] = newClass(c, h.policy(c.Options()))
		h.classes[c.Name()].reserved = h.reserved(c.Name())
		if t := c.Options().Traits; t != nil && t.Serves != nil {
			h.wide = h.classes[c.Name()]
		}
	}
	if err := errors.Join(errs...); err != nil {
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

// warnOfUncallable names the methods whose context is misplaced. An error would stop the programs
// that use such a method as a helper.
func (h *Host) warnOfUncallable(c actor.Class) {
	t := c.Options().Traits
	if t == nil {
		return
	}
	for _, name := range t.Uncallable {
		h.log.Warn("a method cannot be called, because its context is not the first parameter",
			"class", c.Name(), "method", name,
			"advice", "move the context to the front, or unexport the method if it is a helper")
	}
}

func (h *Host) policy(o actor.ClassOptions) tenure.Policy {
	idle := h.opts.IdleTimeout
	if o.IdleTimeout > 0 {
		idle = o.IdleTimeout
	}
	p := tenure.Policy{Mailbox: h.opts.MailboxLimit, MailboxBytes: h.opts.MailboxBytes,
		HeldBytes: h.opts.HeldBytes, CacheBytes: h.opts.CacheBytes,
		IdleTicks: h.ticks(idle), MaxAge: h.ticks(h.opts.MailboxAge), Window: h.opts.MailboxRate,
		StorageLimit: o.StorageLimit, AllowStaleReplies: o.AllowStaleReplies,
		Interleaved: o.Interleaved, Reentrant: o.Reentrant, Gated: o.Family != nil}
	if o.MailboxLimit > 0 {
		p.Mailbox = o.MailboxLimit
	}
	return p
}

func (h *Host) ticks(d time.Duration) uint64 { return uint64((d + h.opts.Tick - 1) / h.opts.Tick) }

// Deliver gives a call to its object's mailbox, or refuses it at once. It does not block. It may
// call c.Respond before it returns. The calls of one object run in the order in which they were
// delivered, by the Host or by a Lane.
func (h *Host) Deliver(s ring.ShardID, c *Call) {
	if a, r := h.accept(s, c); r != nil {
		h.spawn(a, r)
	}
}

// accept delivers a call. If an event is to run now, accept returns it, and the caller must run it.
func (h *Host) accept(s ring.ShardID, c *Call) (*tenure.Activation, *run) {
	var sh *ownedShard
	if int(s) < len(h.shards) {
		sh = h.shards[s].Load()
	}
	if sh == nil {
		h.refuse(c, h.elsewhere(c.Object, "this node does not own the object"))
		return nil, nil
	}
	r, err := h.newRun(sh, c)
	if err != nil {
		err.Epoch, err.Token = uint64(sh.lease.Epoch()), uint64(sh.lease.Token())
		h.refuse(c, err)
		return nil, nil
	}
	if r == nil { // see courier.joinOverdue, serveDirect and checkSocket
		return nil, nil
	}
	return sh.deliver(r)
}

// newRun makes the event for a call, after the checks that do not need the object.
func (h *Host) newRun(sh *ownedShard, c *Call) (*run, *actor.Error) {
	cl := h.class(c.Object.Class)
	if (cl == nil || cl.reserved) && c.Visit == nil && h.reserved(c.Object.Class) {
		return nil, h.noAccess(c)
	}
	if cl == nil {
		return nil, h.noClass(c)
	}
	if err := h.guardInternal(cl, c); err != nil {
		return nil, err
	}
	if sh.serveDirect(cl, c) {
		return nil, nil
	}
	m, k := cl.method(c.Method), kind(c)
	if m == nil && c.Visit == nil {
		if isDelivery(c) {
			return sh.messageRun(cl, c)
		}
		if isSocketCheck(c) {
			return nil, sh.checkSocket(cl, c)
		}
		e := cl.socketEvent(c)
		if e == nil {
			return nil, h.noMethod(cl, c)
		}
		k = e
	}
	if c.Idempotent != "" {
		if err := actor.CheckIdempotencyKey(c.Idempotent); err != nil {
			err.Object = c.Object
			return nil, err
		}
	}
	if h.opts.Authorize != nil && c.Visit == nil {
		if err := h.authorizeCall(c, k); err != nil {
			return nil, err
		}
	}
	inner := c.comesBack()
	if inner && !cl.policy.Reentrant && !cl.policy.Interleaved {
		return nil, c.cycle()
	}
	if !inner && sh.knownClosed(c.Object) { // it must not wait behind an event that does not end
		return nil, sh.refuseClosed(c.Object)
	}
	r := &run{call: c, kind: k, class: cl, method: m, s: sh}
	quiet := cl == h.family && cl.isQuiet(c.Method)
	r.Event = tenure.Event{Object: c.Object, Bytes: c.weight(), Inner: inner,
		Awaited: len(c.waitingChain()) > 0 || quiet, Lingers: quiet, Data: r, Callers: c.callers()}
	return h.charge(r)
}

// isQuiet reports whether a method is one of a family's own.
func (cl *class) isQuiet(method string) bool {
	f := cl.Options().Family
	return f != nil && f.Quiet(method)
}

// charge counts the bytes of a call until it is answered.
func (h *Host) charge(r *run) (*run, *actor.Error) {
	total := h.bytes.Add(int64(r.Bytes))
	if !h.opts.admitsCall(total, r.Bytes, r.Awaited, h.spareMemory) {
		h.overloadEnd.Store(int64(h.clock() + overloadTime))
		h.bytes.Add(-int64(r.Bytes))
		return nil, overloaded(r.Object, textBytes)
	}
	return r, nil
}

func (h *Host) refuse(c *Call, err *actor.Error) {
	h.counts.refused.Add(1)
	h.reportUnrun(c, err)
	c.Respond(&Result{Err: err, Epoch: err.Epoch, Token: err.Token})
}

// elsewhere is the error for a call that another node may run.
func (h *Host) elsewhere(id actor.ID, text string) *actor.Error {
	if h.closed.Load() {
		return &actor.Error{Code: actor.CodeStopping, Outcome: actor.DidNotRun, Retryable: true,
			Object: id}
	}
	return &actor.Error{Code: actor.CodeNotOwner, Outcome: actor.DidNotRun, Retryable: true,
		Object: id, Message: text}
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

// job is an activation with an event to run, or else a delivery of messages.
type job struct {
	errand *errand
	a      *tenure.Activation
	r      *run
}

// freeWorkers is how many idle goroutines are kept. A goroutine that has run an event already has
// the stack that the next event needs.
const freeWorkers = 128

func (h *Host) spawn(a *tenure.Activation, r *run) { job{a: a, r: r}.assign(h) }

// assign gives j to an idle worker, or to a new one.
func (j job) assign(h *Host) {
	select {
	case h.jobs <- j:
	default:
		go h.worker(j)
	}
}

func (h *Host) worker(j job) {
	for {
		if e := j.errand; e != nil {
			e.by.carry(&e.Delivery)
		} else {
			j.r.s.serve(j.a, j.r)
		}
		j = job{} // an idle goroutine must not keep the last event in memory
		if h.free.Add(1) > freeWorkers {
			h.free.Add(-1)
			return
		}
		select {
		case j = <-h.jobs:
			h.free.Add(-1)
		case <-h.stop:
			h.free.Add(-1)
			return
		}
	}
}

// janitor drops activations that have been idle for long, or that are too many.
//
// It rests while no object is in memory. Ticks only measure the age of activations, so none is
// missed. Without the rest, each second of virtual time would cost a test a wake-up.
func (h *Host) janitor() {
	defer close(h.done)
	tick := time.NewTicker(h.opts.Tick)
	defer tick.Stop()
	for {
		select {
		case <-h.stop:
			return
		case <-h.crowd:
			h.thin()
		case <-tick.C:
			h.ticked.Add(1)
			h.each((*ownedShard).tick)
			h.reportLong()
			h.thin()
			if h.rest() { // a ticker that nobody reads wakes nobody
				tick.Reset(h.opts.Tick)
			}
		}
	}
}

// rest waits while no object is in memory. It reports whether it has waited.
func (h *Host) rest() bool {
	select { // before the count, so that the signal of a later activation stays
	case <-h.activated:
		return false
	default:
	}
	objects := 0
	h.each(func(sh *ownedShard) {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		objects += sh.t.Objects()
	})
	if objects > 0 {
		return false
	}
	select {
	case <-h.activated:
	case <-h.stop:
	}
	return true
}

// wakeJanitor ends the janitor's rest.
func (h *Host) wakeJanitor() {
	select {
	case h.activated <- struct{}{}:
	default:
	}
}

// thin evicts idle activations, the oldest of each shard in turn, until the number is within the
// limit or none can be evicted.
func (h *Host) thin() {
	for gone := true; gone && h.live.Load() > int64(h.opts.MaxActivations); {
		gone = false
		h.each(func(sh *ownedShard) {
			if h.live.Load() > int64(h.opts.MaxActivations) && sh.evict() {
				gone = true
			}
		})
	}
}
