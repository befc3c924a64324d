package replica

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/replica/pulse"
)

// pulseGroup is a group that no cluster has. Pulses travel as its pings, in the frames of the
// heartbeats.
const pulseGroup ring.GroupID = 1 << 31

// inquiryGroup carries inquiries in the same way.
const inquiryGroup = pulseGroup - 1

// encodePulse packs a pulse into the four numbers of a ping, none of which may be 0.
func encodePulse(p pulse.Pulse) group.Ping {
	const roundUp = time.Millisecond - 1 // a short time must not become an unknown one
	out := group.Ping{
		From:   ring.ReplicaID(encodeMillis(p.Vitals.Trip + roundUp)),
		To:     ring.ReplicaID(encodeMillis(p.Vitals.Sync + roundUp)),
		Term:   encodeState(p.Vitals) + 1,
		Number: encodeMillis(p.Sent),
	}
	if p.Answer {
		out.Kind = group.PingPromise
	}
	return out
}

func decodePulse(p *group.Ping) pulse.Pulse {
	v := decodeState(p.Term - 1)
	v.Trip, v.Sync = decodeMillis(p.From), decodeMillis(p.To)
	return pulse.Pulse{Answer: p.Kind != group.PingRequest, Sent: decodeMillis(p.Number), Vitals: v}
}

func encodeMillis(d time.Duration) uint64 { return uint64(d.Milliseconds()) + 1 }

func decodeMillis[T ~uint64](n T) time.Duration { return time.Duration(n-1) * time.Millisecond }

// pulseLoop feeds the node's pulse.Monitor. Only the driver's goroutine may use it, except for
// published.
type pulseLoop struct {
	d       *Driver
	monitor *pulse.Monitor
	lag     time.Duration // how late the driver woke for the last tick
	syncs   uint64        // of the appender, at the last heartbeat
	probing bool          // an fsync that only measures is under way
	regroup bool          // the groups' nodes may have changed

	published atomic.Pointer[verdicts]
}

// verdicts are what the monitor has said, for other goroutines.
type verdicts struct {
	at        time.Duration
	vitals    []pulse.Vitals
	sick      []ring.NodeID
	witnesses map[ring.NodeID]ring.NodeID
}

func newPulseLoop(d *Driver) *pulseLoop {
	l := &pulseLoop{d: d, monitor: pulse.New(d.cfg.Node, d.cfg.Timing)}
	l.published.Store(&verdicts{vitals: l.monitor.AppendVitals(nil)})
	return l
}

// beat runs with every heartbeat.
func (l *pulseLoop) beat(now time.Duration) {
	if l.regroup {
		l.updatePeers()
	}
	disk := l.d.disk
	if n := disk.syncs.Load(); n != l.syncs {
		l.syncs = n
		l.monitor.NoteSync(now, time.Duration(disk.lastSync.Load()), int(disk.syncedBytes.Swap(0)))
	}
	if l.d.transfers.gotChunk.Swap(false) || l.d.stats.sending.Load() > 0 {
		l.monitor.NoteBulk(now)
	}
	l.monitor.NoteClock(l.d.cfg.ClockIsWrong != nil && l.d.cfg.ClockIsWrong())
	l.monitor.NoteEngine(l.d.cfg.LacksEngine != nil && l.d.cfg.LacksEngine())
	l.monitor.NoteDamage(l.d.cfg.Engine != nil && l.d.cfg.Engine.KnownDamage() != "")
	for _, o := range l.d.out {
		l.noteLink(now, o)
	}
	l.monitor.Tick(now, l.lag, l.send)
	l.monitor.Inquire(l.sendInquiry)
	l.monitor.Probe(l.sendProbe)
	l.abandonBacklogs()
	if !l.probing && l.monitor.WantsSync(now) && disk.writing() == 0 {
		l.probing = true
		disk.add(appendJob{sync: true, flushed: func() { l.probing = false }})
		disk.submit()
	}
	l.publishVerdicts(now)
}

func (l *pulseLoop) updatePeers() {
	var ids []ring.NodeID
	for _, m := range l.d.order {
		for _, a := range m.nodes {
			ids = append(ids, a.node)
		}
	}
	l.monitor.SetPeers(ids)
	l.regroup = false
}

func (l *pulseLoop) send(to ring.NodeID, p pulse.Pulse) {
	ping := encodePulse(p)
	l.d.sendPing(to, pulseGroup, &ping)
}

func (l *pulseLoop) receive(now time.Duration, from ring.NodeID, p *group.Ping) {
	if answer, ok := l.monitor.Receive(now, from, decodePulse(p)); ok {
		l.send(from, answer)
	}
}

func (l *pulseLoop) sendInquiry(to ring.NodeID, q pulse.Inquiry) {
	ping := group.Ping{From: ring.ReplicaID(q.About), To: 1, Term: uint64(q.State) + 1, Number: 1}
	if q.Answer {
		ping.Kind = group.PingPromise
	}
	if ping.From != 0 { // the whole frame would be refused
		l.d.sendPing(to, inquiryGroup, &ping)
	}
}

func (l *pulseLoop) receiveInquiry(now time.Duration, from ring.NodeID, p *group.Ping) {
	q := pulse.Inquiry{Answer: p.Kind != group.PingRequest, About: ring.NodeID(p.From),
		State: pulse.State(p.Term - 1)}
	if answer, ok := l.monitor.ReceiveInquiry(now, from, q); ok {
		l.sendInquiry(from, answer)
	}
}

// publishVerdicts publishes a change of state at once, and new figures once a second.
func (l *pulseLoop) publishVerdicts(now time.Duration) {
	old, vitals := l.published.Load(), l.monitor.AppendVitals(make([]pulse.Vitals, 0, 8))
	witnesses := l.monitor.ListWitnesses()
	if now-old.at < time.Second && maps.Equal(old.witnesses, witnesses) &&
		slices.EqualFunc(old.vitals, vitals,
			func(a, b pulse.Vitals) bool { return a.Node == b.Node && a.State == b.State }) {
		return
	}
	next := &verdicts{at: now, vitals: append([]pulse.Vitals(nil), vitals...), witnesses: witnesses}
	for _, v := range vitals {
		if l.monitor.IsSick(v.Node) {
			next.sick = append(next.sick, v.Node)
		}
	}
	l.published.Store(next)
	l.logVerdicts(old.vitals[0].State, vitals[0])
}

var verdictTexts = [...]struct {
	state      pulse.State
	sick, well string
}{
	{pulse.SlowLinks | pulse.SlowDisk | pulse.NarrowLinks,
		"this node is much slower than the others",
		"this node is no longer slower than the others"},
	{pulse.WrongClock, "the clock of this node is far from those of the others",
		"the clock of this node agrees with the others again"},
	{pulse.CutOff, "this node cannot reach a node that the others reach",
		"this node no longer stands aside for a broken link"},
	{pulse.LacksEngine, "this node lacks an engine, and stands aside for others that have it",
		"this node no longer lacks an engine"},
	{pulse.Damaged, "this node has damaged files, and stands aside for the others",
		"this node no longer stands aside for its files"},
}

func (l *pulseLoop) logVerdicts(old pulse.State, own pulse.Vitals) {
	for _, v := range verdictTexts {
		switch is, was := own.State&v.state != 0, old&v.state != 0; {
		case is && !was:
			l.d.cfg.Logger.Warn(v.sick, "effect", "they take over its shards until it is well",
				"round_trip", own.Trip.String(), "fsync", own.Sync.String())
		case was && !is:
			l.d.cfg.Logger.Info(v.well)
		}
	}
}

func (m *member) rankUnfitness(r ring.ReplicaID) int {
	at, _ := m.nodes.of(r)
	return m.d.pulse.monitor.RankUnfitness(at)
}

func (m *member) isOnSickNode(r ring.ReplicaID) bool {
	at, _ := m.nodes.of(r)
	return m.d.pulse.monitor.IsSick(at)
}

// Vitals returns the vitals of this node, and then some of its peers: see Monitor.AppendVitals. The
// caller must not change them. Safe from any goroutine.
func (d *Driver) Vitals() []pulse.Vitals { return d.pulse.published.Load().vitals }

// FindWitness returns a node that hears a peer which this node does not hear, or 0. Safe from any
// goroutine.
func (d *Driver) FindWitness(peer ring.NodeID) ring.NodeID {
	return d.pulse.published.Load().witnesses[peer]
}

// IsCutOff reports whether this node stands aside for a link that is still broken. Safe from any
// goroutine.
func (d *Driver) IsCutOff() bool {
	v := d.pulse.published.Load()
	return v.vitals[0].State&pulse.CutOff != 0 && len(v.witnesses) > 0
}

// IsSick reports whether this node, or a peer, should own no shard. Safe from any goroutine.
func (d *Driver) IsSick(n ring.NodeID) bool {
	return slices.Contains(d.pulse.published.Load().sick, n)
}

// ShouldRetreat reports whether this node is sick, and leads a group that others would serve
// better. Safe from any goroutine.
func (d *Driver) ShouldRetreat(ctx context.Context, g ring.GroupID) bool {
	if !d.IsSick(d.cfg.Node) {
		return false
	}
	should := false
	err := d.on(ctx, func() error {
		if m := d.groups[g]; m != nil {
			m.guard(func() { should = m.g.ShouldRetreat() })
		}
		return nil
	})
	return err == nil && should // after an error, the driver may still write to should
}

// ExtendGrace tells a group that this node is handing it over: see group.Group.ExtendGrace. Safe
// from any goroutine.
func (d *Driver) ExtendGrace(g ring.GroupID) {
	d.inbox.call(func() {
		if m := d.groups[g]; m != nil {
			m.g.ExtendGrace()
		}
	})
}
