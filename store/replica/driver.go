package replica

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
)

// Network sends messages of groups to other nodes. The driver's goroutine calls its methods, which
// must not block.
type Network interface {
	// SendRaft sends the body of a frame, or drops it. The body is valid only during the call.
	SendRaft(to ring.NodeID, body []byte)
	// SendSnapshot sends a snapshot on a goroutine of its own. It closes src, and calls done once.
	SendSnapshot(to ring.NodeID, src *SnapshotSource, done func(error))
}

// QueueingNetwork is a Network that can leave the system call to another goroutine. The driver is
// one goroutine for all groups, so its time limits the writes of a node.
type QueueingNetwork interface {
	Network
	// QueueRaft is SendRaft for a frame that may wait for a CPU. Frames of both keep their order.
	QueueRaft(to ring.NodeID, body []byte)
}

// DriverConfig configures a Driver.
type DriverConfig struct {
	Engine  *store.Engine
	Node    ring.NodeID
	Boot    ring.BootID
	Timing  group.Timing
	Limits  group.Limits
	Clock   bool                 // leases rest on promises: see group.Group.LeaseUntil
	Now     func() time.Duration // a clock that never goes back. Default: CLOCK_BOOTTIME.
	Network Network
	Logger  *slog.Logger
	// Refused is called with the reason when a message is dropped as impossible. It may be nil, and
	// must not block.
	Refused func(from ring.NodeID, why string)
	// Synced is called with the duration of each write with an fsync. It may be nil, and must not
	// block.
	Synced func(time.Duration)
	// LogBytes is the size above which a group's log is truncated. If many groups share the
	// journal, the limit is lower, but not below an eighth of this. Default 8 MiB.
	LogBytes int
	// Alive returns the nodes that seem alive, with this one. It must not block. Without it, logs
	// are truncated by their size only.
	Alive func() []ring.NodeID
	// ClockIsWrong reports whether the node's time of day is wrong, which makes it sick. It may be
	// nil, and must not block.
	ClockIsWrong func() bool
	// LacksEngine reports whether the node cannot run the code of some objects, which makes it sick
	// too. It may be nil, and must not block.
	LacksEngine func() bool
	// KeepLogs keeps the entries that a backup's bucket lacks, within limits. Until the first call
	// of Driver.KeepLogs, that is all of them.
	KeepLogs bool
	// End stops the node, whose replicas have all halted because it has lost acknowledged writes.
	// It must not block. If it is nil, the process ends.
	End func(error)
}

// Driver runs all groups of a node. One goroutine steps and applies them. Another writes to disk,
// with one batch and one fsync for all groups. There are no more workers, because on two cores they
// cost more than they gain.
type Driver struct {
	cfg   DriverConfig
	start time.Duration // the clock when the driver was made
	born  int64         // the wall clock at that moment, see group.Config.Born
	inbox *inbox
	disk  *appender

	leaseNow func() time.Duration // cfg.Now or a little later: see quickClock

	groups   map[ring.GroupID]*member // only the driver's goroutine uses it
	order    []*member                // the same by ascending ID: nothing depends on map order
	ready    []*member                // groups that have work to do
	free     []*member
	due      []*member // groups whose tasks must be stored now
	out      []*outgoing
	scratch  []byte // see group.Config.Scratch
	epoch    ring.Epoch
	at       time.Duration // when this round began
	aged     time.Duration // when the logs last aged: see logAge
	ticks    int
	busy     int  // the last tick in which something was written
	led      bool // whether all groups had leaders at the last tick
	declines bool // see DeclineLeadership

	pulse      *pulseLoop
	failovers  failovers
	watch      driverWatch
	lostWrites error // see haltAll
	stalled    bool  // the disk status last passed to the groups: see checkDisk

	assemblers assemblers
	large      largeBatches

	holds      holds
	inBucket   atomic.Pointer[[]uint64] // see KeepLogs
	keepLimits keepLimits

	unreadable map[ring.GroupID]unreadable // only the driver's goroutine uses it
	reopens    chan struct{}               // wakes reopenAll; capacity 1

	starting  chan struct{} // semaphore: groups start and stop one at a time
	hints     sync.Map      // GroupID → *atomic.Pointer[Hint]
	marks     watermarkWriter
	transfers transfers
	space     freeSpace
	shortage  shortage
	filters   filters
	stats     driverStats
}

// NewDriver returns a driver without groups. They make progress only while Run runs.
func NewDriver(cfg DriverConfig) *Driver {
	cfg.Limits.SetDefaults()
	cfg.LogBytes = cmp.Or(cfg.LogBytes, 8<<20)
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	leaseNow := cfg.Now
	if cfg.Now == nil {
		cfg.Now, leaseNow = clock, (&quickClock{source: clock}).now
	}
	d := &Driver{
		cfg:      cfg,
		start:    cfg.Now(),
		leaseNow: leaseNow,
		born:     time.Now().UnixMilli(),
		inbox:    newInbox(),
		starting: make(chan struct{}, 1),
		groups:   make(map[ring.GroupID]*member),

		unreadable: make(map[ring.GroupID]unreadable),
		reopens:    make(chan struct{}, 1),
	}
	d.disk = newAppender(cfg.Engine, d.inbox, cfg.Synced)
	d.pulse = newPulseLoop(d)
	d.keepLimits = keepLimits{keepShardBytes, keepNodeBytes}
	d.filters.turn = make(chan struct{}, 1)
	d.marks.engine, d.marks.log = cfg.Engine, cfg.Logger
	d.transfers.groups = make(map[ring.GroupID]*incoming)
	return d
}

// now is the time since the driver was made, by a clock that does not stop while the machine
// sleeps.
func (d *Driver) now() time.Duration { return d.cfg.Now() - d.start }

// SetEpoch reports the epoch of the newest ring to all groups.
func (d *Driver) SetEpoch(e ring.Epoch) {
	d.inbox.call(func() {
		d.epoch = max(d.epoch, e)
		for _, m := range d.order {
			m.g.SetEpoch(e)
		}
	})
}

// Unreachable reports that a node cannot be reached, so that Raft stops pipelining messages to it.
func (d *Driver) Unreachable(n ring.NodeID) {
	d.inbox.call(func() {
		d.outgoing(n).sender.Reset()
		for _, m := range d.order {
			for _, r := range m.replicasOn(n) {
				m.guard(func() { m.g.ReportUnreachable(r) })
				d.enqueue(m)
			}
		}
	})
}

// Receive queues a Raft frame from a node. It returns an error if the frame cannot be read. If
// there is no room it drops the frame, and taken is false. It is safe from any goroutine.
func (d *Driver) Receive(from ring.NodeID, body []byte) (taken bool, err error) {
	r := received{from: from, msgs: takeMessages(), bytes: len(body)}
	if err := r.decodeFrame(&d.assemblers, body); err != nil {
		return true, err
	}
	taken = d.inbox.receive(r)
	if !taken {
		d.stats.dropped.Add(1)
	}
	return taken, nil
}

// Hint returns what is known about the owner of a group. ok is false if this node has no replica of
// it. Safe from any goroutine.
func (d *Driver) Hint(g ring.GroupID) (h Hint, ok bool) {
	v, ok := d.hints.Load(g)
	if !ok {
		return h, false
	}
	return *v.(*atomic.Pointer[Hint]).Load(), true
}

// Run steps the groups until ctx ends. Then it ends every lease. Batches that were submitted by
// then may or may not take effect.
func (d *Driver) Run(ctx context.Context) error {
	var reopener sync.WaitGroup
	reopener.Go(func() { d.reopenAll(ctx) })
	defer reopener.Wait()

	stopDisk := d.disk.start()
	period := d.cfg.Timing.Tick
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	last := time.Now()
	var free work
	for {
		ticks := 0
		select {
		case <-ctx.Done():
			d.failovers.log(d.cfg.Logger)
			d.flushCommits()
			d.endAll("the node is stopping")
			for _, m := range d.order {
				m.flush()
			}
			d.apply()
			d.finish(func() {
				stopDisk()
				d.marks.finish(d.watermarks())
			})
			return nil
		case <-d.inbox.wake:
			// More work usually follows at once. Let the goroutines that are ready run first, so
			// that this round includes what they submit.
			runtime.Gosched()
		case now := <-ticker.C:
			ticks = d.ticksSince(&last, now)
			d.pulse.lag = time.Since(now)
		}

		began := time.Now() // d.now would cost a system call
		free = d.round(free, ticks)
		d.stats.working.Add(int64(time.Since(began)))

		if p := d.period(); ticks > 0 && p != period {
			period = p
			ticker.Reset(p)
		}
	}
}

// restTicks is how many ticks without a write it takes before the driver wakes less often. All
// groups must have leaders.
const restTicks = 20

// period is how often the driver wakes by itself. When nothing is written, it wakes for every
// second tick and does two at once. Heartbeats leave with every second tick, so they are still on
// time, and a silent leader is noticed half a period later at most.
func (d *Driver) period() time.Duration {
	if d.ticks-d.busy > restTicks && d.led {
		return 2 * d.cfg.Timing.Tick
	}
	return d.cfg.Timing.Tick
}

// ticksSince returns how many ticks to do: 1, or 2 after a delay. After a long pause it does not
// make up for all of them, because followers would campaign although their leader is alive.
func (d *Driver) ticksSince(last *time.Time, now time.Time) int {
	tick := d.cfg.Timing.Tick
	n := int(now.Sub(*last).Round(tick) / tick) // two wake-ups may be slightly less apart
	*last = now
	return min(max(n, 1), 2)
}

// round does all work that has arrived since the last round. It returns the memory of that work for
// reuse.
func (d *Driver) round(free work, ticks int) work {
	d.stats.rounds.Add(1)
	w := d.inbox.drain(free)
	// Batches go first. A call may be a hand-over, which would drop those submitted before it.
	for _, s := range w.submissions {
		d.submit(s)
	}
	for _, f := range w.calls {
		f()
	}
	now := d.now()
	d.at = now
	for _, j := range w.appended {
		d.appended(now, j)
	}
	for _, r := range w.received {
		for i := range r.msgs {
			d.step(now, r.from, &r.msgs[i])
		}
		giveMessages(r.msgs)
		d.noteLink(r.from, r.link)
	}
	if len(w.submissions) > 0 || len(w.appended) > 0 {
		d.busy = d.ticks
	}
	d.checkSpace(now, ticks > 0)
	for range ticks {
		d.tick(now)
	}
	if d.ticks%d.cfg.Timing.HeartbeatTicks < ticks {
		d.pulse.beat(now) // after the ticks' flushes, so that pulses share the heartbeats' frames
	}
	for len(d.ready) > 0 {
		d.process()
	}
	d.serveLinks()
	if len(d.holds.lifts) > 0 {
		d.answerLifts(now)
	}
	return w
}

func (d *Driver) enqueue(m *member) {
	if !m.isReady && !m.halted {
		m.isReady = true
		d.ready = append(d.ready, m)
	}
}

func (d *Driver) appended(now time.Duration, j appendJob) {
	if j.compactTo != 0 {
		j.m.compacting = false
		return
	}
	if j.flushed != nil {
		j.flushed()
		return
	}
	if j.msg == nil {
		j.m.stored(&j)
		return
	}
	if j.install != nil {
		j.m.installing = false
		d.transfers.whole.Add(-1)
		d.stats.installed.Add(1)
	}
	j.m.guard(func() { j.m.g.AppendDone(now, j.msg, j.m.send) })
	if j.install != nil {
		j.m.noteHead()
	}
	d.enqueue(j.m)
}

func (d *Driver) step(now time.Duration, from ring.NodeID, gm *GroupMessage) {
	if gm.Group == pulseGroup && gm.Message == nil {
		d.pulse.receive(now, from, &gm.Ping)
		short, _ := d.pulse.monitor.JudgeSpace(from)
		d.shortage.news = d.shortage.news || short
		return
	}
	if gm.Group == inquiryGroup && gm.Message == nil {
		d.pulse.receiveInquiry(now, from, &gm.Ping)
		return
	}
	m := d.groups[gm.Group]
	if gm.Message == nil {
		d.ping(now, from, m, &gm.Ping)
		return
	}
	if m == nil || m.halted || gm.Message.GetTo() != uint64(m.self) ||
		!m.speaks(ring.ReplicaID(gm.Message.GetFrom()), from) {
		return // the replica is not here, or not yet; Raft sends it again
	}
	m.receive(from, func() { m.g.Step(now, gm.Message) })
}

func (d *Driver) ping(now time.Duration, from ring.NodeID, m *member, p *group.Ping) {
	if m == nil || m.halted || p.To != m.self || !m.speaks(p.From, from) {
		return
	}
	if d.declines {
		d.failovers.notePing(from, p.Kind)
	}
	m.receive(from, func() { m.g.Ping(now, *p) })
}

func (d *Driver) submit(s submission) {
	m := s.l.group
	if s.round != 0 {
		m.guard(func() { m.g.Confirm(s.l.token, s.round) })
	} else {
		// Count the bytes in their new place first. Otherwise lease.Commit would miss them for a
		// moment, and admit more than its limit.
		m.queued.Add(s.bytes)
		s.l.waiting.Add(-s.bytes)
		d.stats.batches.Add(1)
		d.noteLargeBatch(s)
		// Commit fails only if the token has ended, and the owner learns of that.
		m.guard(func() { _ = m.g.Commit(s.l.token, s.writes) })
	}
	d.enqueue(m)
}

func (d *Driver) tick(now time.Duration) {
	d.ticks++
	d.led = true
	d.checkDisk()
	d.tickLinks()
	d.tickReceivers()
	d.tickWatch(now)
	d.sweepTransfers()
	if d.holds.holding {
		d.expireHolds(now)
	}
	compact := d.ticks%compactTicks == 0 || d.mustAgeEarly(now)
	flush := compact || d.ticks%flushTicks == 0
	for _, m := range d.order {
		m.guard(func() { m.g.Tick(now) })
		d.led = d.led && (m.halted || m.g.Leader() != 0)
		m.sendNotices()
		m.writeCommit()
		if flush {
			m.flush()
		}
		if !m.halted && m.g.HasReady() {
			d.enqueue(m)
		}
	}
	d.flush()
	d.apply()
	if compact {
		d.compactAll(now)
	}
	if d.ticks%20 == 0 {
		d.marks.begin(d.watermarks())
		d.failovers.log(d.cfg.Logger)
	}
}

// process does the work of every ready group. It finishes one group before the next, while that
// group's memory is in the CPU's cache.
func (d *Driver) process() {
	ready := d.ready
	d.ready = d.free[:0]
	for _, m := range ready {
		m.isReady = false
		for more := true; more; {
			more = false
			m.guard(func() {
				m.act(m.g.Ready())
				more = m.g.HasReady()
			})
			m.publish()
		}
	}
	d.apply()
	d.flush()
	d.free = ready[:0]
}

func (d *Driver) endAll(reason string) {
	for _, m := range d.order {
		if m.lease != nil {
			m.lost(m.lease.token, reason)
		}
		m.endSends(errors.New(reason))
	}
	d.grantTurns()
}

// ErrStopped is the error for operations that are still pending when the driver stops.
var ErrStopped = errors.New("replica: the driver has stopped")
