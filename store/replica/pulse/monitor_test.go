package pulse

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

const (
	ms   = time.Millisecond
	step = 10 * ms
)

// machine is a node and its faults.
type machine struct {
	*Monitor
	in, out, fsync, lag time.Duration
	bytes               int
	idle, dead, writing bool
	old                 bool          // it knows no inquiries
	paused              time.Duration // until then
	fsyncs, falls       int           // falls: how often it fell sick
}

type world struct {
	now   time.Duration
	nodes []*machine // by ID
	due   map[time.Duration][]func()
	cut   map[[2]ring.NodeID]bool // from, to
}

func newWorld(n int) *world {
	w := &world{due: map[time.Duration][]func(){}, cut: map[[2]ring.NodeID]bool{}}
	ids := []ring.NodeID{0, 1, 2, 3, 4}[:n]
	for _, id := range ids {
		w.nodes = append(w.nodes, &machine{Monitor: New(id, group.LANTiming)})
		w.nodes[id].SetPeers(ids)
	}
	w.run(time.Second)
	return w
}

func (w *world) schedule(d time.Duration, f func()) {
	at := w.now + max(d, step)
	w.due[at] = append(w.due[at], f)
}

func (w *world) send(from, to ring.NodeID, p Pulse) {
	if w.cut[[2]ring.NodeID{from, to}] {
		return
	}
	n := w.nodes[to]
	w.schedule(max(w.nodes[from].out, n.in, n.paused-w.now), func() {
		if answer, ok := n.Receive(w.now, from, p); ok && !n.dead {
			w.send(to, from, answer)
		}
	})
}

func (w *world) run(d time.Duration) {
	for range d / step {
		w.now += step
		for _, f := range w.due[w.now] {
			f()
		}
		delete(w.due, w.now)
		for id, n := range w.nodes {
			if w.now%(100*ms) == 0 && !n.dead && w.now >= n.paused {
				w.tick(ring.NodeID(id), n)
			}
		}
	}
}

func (w *world) tick(id ring.NodeID, n *machine) {
	was := n.IsSick(id)
	n.Tick(w.now, n.lag, func(to ring.NodeID, p Pulse) { w.send(id, to, p) })
	if !n.old {
		n.Inquire(func(to ring.NodeID, q Inquiry) { w.inquire(id, to, q) })
	}
	if n.IsSick(id) && !was {
		n.falls++
	}
	took := n.fsync
	if !n.writing && (!n.idle || n.WantsSync(w.now)) {
		n.writing = true
		n.fsyncs++
		w.schedule(took, func() {
			n.writing = false
			n.NoteSync(w.now, took, n.bytes)
		})
	}
}

func delayLinks(in, out time.Duration) func(*machine) {
	return func(n *machine) { n.in, n.out = in*ms, out*ms }
}

func delayDisk(d time.Duration) func(*machine) { return func(n *machine) { n.fsync = d * ms } }

var faults = map[string]struct {
	harm   func(*machine)
	state  State
	within time.Duration
}{
	"200 ms each way": {delayLinks(200, 200), SlowLinks, 2800 * ms},
	"400 ms each way": {delayLinks(400, 400), SlowLinks, 3200 * ms},
	"2 s each way":    {delayLinks(2000, 2000), SlowLinks, 6500 * ms},
	"200 ms inwards":  {delayLinks(200, 0), SlowLinks, 2800 * ms},
	"400 ms outwards": {delayLinks(0, 400), SlowLinks, 2800 * ms},
	"fsyncs of 0.2 s": {delayDisk(200), SlowDisk, 6000 * ms},
	"fsyncs of 0.8 s": {delayDisk(800), SlowDisk, 6000 * ms},
	"fsyncs of 3 s":   {delayDisk(3000), SlowDisk, 9000 * ms},
}

func TestOnlyASlowMinorityIsSick(t *testing.T) {
	for name, f := range faults {
		for size := 1; size <= 5; size++ {
			for slow := 1; slow <= size; slow++ {
				w := newWorld(size)
				for _, n := range w.nodes[:slow] {
					f.harm(n)
				}
				w.run(f.within)
				soon := w.nodes[0].own.State&f.state != 0
				w.run(diskPatience)
				for id, n := range w.nodes {
					want := id < slow && size > 2 && 2*slow <= size
					told := w.nodes[size-1].IsSick(ring.NodeID(id))
					if (n.falls > 0) != want || told != want || want && !soon {
						t.Errorf("%s on %d of %d: node %d fell sick %d times; told %v, in time %v",
							name, slow, size, id, n.falls, told, soon)
					}
				}
			}
		}
	}
}

func TestLoadAndHiccupsAreNoSickness(t *testing.T) {
	for name, harm := range map[string]func(*world, *machine){
		"80 ms away":   func(_ *world, n *machine) { n.in, n.out = 80*ms, 80*ms },
		"short of CPU": func(_ *world, n *machine) { n.lag, n.in, n.fsync = 90*ms, 400*ms, 300*ms },
		"large writes": func(_ *world, n *machine) {
			n.bytes, n.out, n.fsync = 16<<20, 250*ms, 600*ms
		},
		"paused": func(w *world, n *machine) { n.paused = w.now + 3*time.Second },
		"slow for a second": func(w *world, n *machine) {
			n.in, n.fsync, n.idle = 300*ms, 1000*ms, false
			w.run(time.Second)
			n.in, n.fsync, n.idle = 0, 0, true
		},
		"its peers are idle, and as slow": func(w *world, n *machine) {
			for _, other := range w.nodes {
				other.fsync, other.idle = 800*ms, other != n
			}
		},
	} {
		w := newWorld(3)
		for range 6 {
			harm(w, w.nodes[0])
			w.run(4 * time.Second)
		}
		if slices.ContainsFunc(w.nodes, func(n *machine) bool { return n.falls > 0 }) {
			t.Errorf("%s: a node fell sick", name)
		}
	}
}

func TestSicknessEndsOnlyWithItsCause(t *testing.T) {
	for name, f := range faults {
		w := newWorld(3)
		n := w.nodes[0]
		f.harm(n)
		w.run(f.within)
		n.idle, w.nodes[1].dead = true, true
		w.run(2 * firstCalm)
		if !n.IsSick(0) {
			t.Errorf("%s: the death of a peer has cured it", name)
		}
		n.in, n.out, n.fsync = 0, 0, 0
		w.run(2 * firstCalm)
		if n.IsSick(0) || w.nodes[2].IsSick(0) {
			t.Errorf("%s: it is still sick", name)
		}
		n.fsyncs = 0
		w.run(firstCalm)
		if n.fsyncs > 0 {
			t.Errorf("%s: a node that is well and idle made %d fsyncs", name, n.fsyncs)
		}
	}
}

func TestRelapsesLengthenTheRecovery(t *testing.T) {
	for calm, want := range map[time.Duration]int{5: 1, 15: 2, 30: 3} {
		w := newWorld(3)
		n := w.nodes[0]
		relapse := func(calm time.Duration) {
			n.in = 400 * ms
			w.run(5 * time.Second)
			n.in = 0
			w.run(calm)
		}
		for range 6 {
			relapse(calm * time.Second)
		}
		if n.falls != want {
			t.Errorf("with %d s between faults it fell sick %d times, want %d", calm, n.falls, want)
		}
		w.run(time.Second)
		w.now += mostCalm + forgetTime
		w.run(time.Second)
		relapse(firstCalm + time.Second)
		if n.IsSick(0) {
			t.Error("old relapses still count")
		}
	}
}

func TestStrayAnswersAreIgnored(t *testing.T) {
	w := newWorld(3)
	n := w.nodes[0]
	for from, sent := range map[ring.NodeID]time.Duration{1: ms, 2: time.Hour, 9: w.now} {
		n.Receive(w.now, from, Pulse{Answer: true, Sent: sent, Vitals: Vitals{State: SlowDisk}})
	}
	if all := n.AppendVitals(nil); len(all) != 1 {
		t.Errorf("vitals: %+v", all)
	}
}
