package sim

import (
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/pulse"
)

// With Profile.Pulses, each process has a real pulse.Monitor, which reports sick nodes.
// A real node also drains its shards when it is sick. That is not played, so progress rests on the
// groups alone.

// vitals is a process's monitor and the loop around it. It is nil without Profile.Pulses.
type vitals struct {
	n       *node
	monitor *pulse.Monitor
	ticks   int
	sick    bool // at the last heartbeat
	probes  bool // the monitor waits for an fsync
}

// sentPulse is a pulse on its way.
type sentPulse struct {
	pulse.Pulse
	from, to ring.NodeID
}

func (v *vitals) isSick(id ring.NodeID) bool { return v != nil && v.monitor.IsSick(id) }

func (v *vitals) wantsSync() bool { return v != nil && v.probes }

func (v *vitals) noteSync(took time.Duration) {
	if v != nil {
		v.probes = false
		v.monitor.NoteSync(v.n.clock(), took, 0)
	}
}

func (v *vitals) tick() {
	if v == nil || !v.n.up || v.n.ring == nil {
		return
	}
	if v.ticks++; v.ticks%timing.HeartbeatTicks != 0 {
		return
	}
	n := v.n
	v.monitor.SetPeers(v.listPeers())
	v.monitor.Tick(n.clock(), 0, v.send)
	if sick := v.isSick(n.name); sick && !v.sick {
		n.w.stats.Sick++
		n.w.trace("sick", uint64(n.id), 0, 0)
	} else if !sick && v.sick {
		n.w.trace("well", uint64(n.id), 0, 0)
	}
	v.sick = v.isSick(n.name)
	if v.monitor.WantsSync(n.clock()) {
		v.probes = true
		n.sync()
	}
}

func (v *vitals) listPeers() (ids []ring.NodeID) {
	for g := range v.n.w.groups {
		if a, _ := v.n.ring.Group(ring.GroupID(g)); onNode(a, v.n.name) {
			for _, r := range a.Replicas {
				ids = append(ids, r.Node)
			}
		}
	}
	return ids
}

func (v *vitals) send(to ring.NodeID, p pulse.Pulse) {
	w := v.n.w
	w.net.transmit(v.n, w.slots[to], packet{pulse: &sentPulse{p, v.n.name, to}})
}

func (v *vitals) receive(p *sentPulse) {
	if p.to != v.n.name {
		return // it was for an earlier node on this machine
	}
	if answer, ok := v.monitor.Receive(v.n.clock(), p.from, p.Pulse); ok {
		v.send(p.from, answer)
	}
}

// slowNodes makes one node after another slow, for long enough that it counts as sick.
func (w *world) slowNodes() {
	w.after(w.between(time.Second, 12*time.Second), func() {
		w.slowNodes()
		if w.quiet() {
			return
		}
		n, d := w.nodes[w.aLeader(w.aNode())], w.mostlyShort(80*time.Millisecond, time.Second)
		w.trace("slow node", uint64(n.id), uint64(d), 0)
		clear(w.net.far[:])
		if w.chance(0.6) {
			w.net.far[n.id] = d
		} else {
			n.slowUntil, n.slowSync = w.now+20*time.Second, d
		}
	})
}
