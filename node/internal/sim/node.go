package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/replica/pulse"
	"github.com/ringfence/ringfence/store/shard"
)

// maxNodes is the maximum number of nodes at the start of a run.
const maxNodes = 7

func replicaID(id uint64) ring.ReplicaID { return ring.ReplicaID(id) }

// node is one machine with its disk, and the process on it if the machine belongs to a node of the
// cluster or to one that wants to join.
type node struct {
	w       *world
	id      int         // number of the machine
	name    ring.NodeID // the node whose data the disk holds; 0: none
	founder bool
	ring    *ring.Ring // the newest ring that it knows; stored on disk
	disk    *disk
	boot    ring.BootID
	inc     int // number of the process; requests of earlier processes are void
	started time.Duration
	up      bool
	reps    []*rep      // by group; nil without a replica
	seq     *sequencing // set while it owns the system shard
	wanted  []bool      // by group: a ring has just given the shard another preferred owner
	// by group: heartbeats in which the preferred owner was able to take it
	readyBeats []int
	// by group: replicas with lower IDs were here and are gone; stored on disk
	tombs  []uint64
	seen   []progress // by group: last known progress of the store
	alarms *alarm.Schedule
	rooms  map[*audience]*room // of tenures that have ended in this process
	// By group: the owner, as far as the calls of its objects have found out.
	guess       []int
	alarmsWoken bool       // the alarm loop is about to run
	alarmSleeps int        // number of sleeps of the alarm loop
	synced      []progress // by group: progress at the last fsync

	rate         float64 // rate of its clock
	appliesEarly bool    // its owners apply tasks before they are stored, see unflushed

	vitals *vitals

	paused   bool
	pauses   uint64
	deferred []func() // events that came while it was paused
	owed     int      // ticks missed while it was paused

	appends  []appendTask // tasks to write
	waiting  []appendTask // written tasks whose responses are not sent yet
	syncing  bool
	sending  bool
	vital    uint64 // position of the newest write that a response may vouch for
	applies  []applyTask
	applying bool

	crashIn   int   // crash after that many more effects; 0: none
	crashFor  Class // the class under which to count the crash
	quick     bool  // the next crash is a quick restart
	stops     bool  // it is stopping cleanly, see drainNode
	failSync  bool  // the next fsync fails
	slowUntil time.Duration
	slowSync  time.Duration

	hung       bool // no fsync ends
	writesHang bool // no write ends either
	stuck      []func()
	writing    time.Duration // start of the oldest unfinished write; now if there is none
	stalls     bool          // its groups know that the disk stalls
}

type appendTask struct {
	r    *rep
	msg  *raftpb.Message
	need uint64 // position that must be synced before its responses leave
}

type applyTask struct {
	r    *rep
	task *group.ApplyTask
}

// rep is one replica in a running process.
type rep struct {
	n         *node
	group     int
	rid       uint64
	gone      bool // removed: its pending work is void
	g         *group.Group
	queued    bool // its output waits: see drain
	led       bool // it led at the last check
	applies   int  // number of Apply tasks that are not stored yet
	own       ownership
	unflushed unflushed
	sends     []uint64 // indexes of the snapshots that are being sent

	term, vote uint64 // as last written
}

// clock returns the node's time. It runs at its own rate, within the bounds that leases allow.
func (n *node) clock() time.Duration { return time.Duration(float64(n.w.now) * n.rate) }

// newNode returns a machine without a node.
func newNode(w *world, id int) *node {
	n := &node{
		w:            w,
		id:           id,
		guess:        make([]int, w.groups),
		disk:         newDisk(w.groups),
		rate:         w.drawRate(),
		appliesEarly: drawEarly(&w.cfg, id),
		reps:         make([]*rep, w.groups),
	}
	n.forget()
	return n
}

// forget drops everything known about a disk that is gone.
func (n *node) forget() {
	n.wanted, n.readyBeats, n.tombs = make([]bool, n.w.groups), make([]int, n.w.groups),
		make([]uint64, n.w.groups)
	n.seen, n.synced = make([]progress, n.w.groups), make([]progress, n.w.groups)
}

// becomeNew turns a machine into a new node with an empty disk.
func (n *node) becomeNew(founder bool) {
	n.w.names++
	n.name = n.w.names
	n.founder = founder
	n.ring = nil
	n.disk = newDisk(n.w.groups)
	n.forget()
	n.w.slots[n.name] = n.id
}

// start starts the process with what its disk holds.
func (n *node) start() {
	n.stops = false
	w := n.w
	w.stats.Restarts++
	n.inc++
	n.boot = ring.BootID(w.rng.Uint64() | 1)
	n.up, n.started = true, w.now
	if w.on.Has(reserved) {
		w.chance(0.5)
	}
	n.reps, n.alarms = make([]*rep, w.groups), alarm.NewSchedule(alarm.DefaultLimits)
	w.trace("start", uint64(n.id), uint64(n.inc), uint64(n.boot))
	if w.cfg.Profile.Pulses {
		n.vitals = &vitals{n: n, monitor: pulse.New(n.name, timing)}
	}
	n.disk.opened()
	n.checkWatermark()
	n.tick()
	n.heartbeat()
	n.writeWatermarks()
	switch {
	case n.ring != nil:
		n.carryOut()
	case n.founder:
		n.startGroup(0, w.first)
	}
}

// open starts a replica with what the disk holds.
func (n *node) open(number int, img *image, fresh bool) *rep {
	r := &rep{n: n, group: number, rid: img.rid, term: img.term, vote: img.vote}
	if !fresh {
		n.w.stats.Quiet++
	}
	if img.regressed {
		n.w.stats.Abstaining++
	}
	epoch := n.w.hint()
	if n.ring != nil {
		epoch = n.ring.Epoch()
	}
	g, err := group.New(group.Config{
		Group:   ring.GroupID(number),
		Holder:  shard.Holder{Replica: replicaID(r.rid), Node: n.name, Boot: n.boot},
		Storage: img, Applied: img.applied, Fence: img.fence, Timing: timing, Logger: raftLogger,
		Epoch: epoch, Clock: n.w.clock, Now: n.clock(), Fresh: fresh,
		Regressed: img.regressed && !mutant.has(noWatermark),
		Preferred: n.prefers(number),
		Limits:    n.w.limits, MergeWrites: n.w.cfg.Profile.Merges,
	})
	if err != nil {
		panic(err)
	}
	if v := n.vitals; v != nil {
		g.SetSickness(func(id ring.ReplicaID) bool { return v.isSick(n.w.homes[id].node) })
	}
	r.g = g
	img.asked = func() { r.flush() }
	r.own.init(r)
	n.reps[number] = r
	if g.Err() != nil {
		n.w.stats.Halted++
		r.end()
	}
	return r
}

// prefers reports whether the ring prefers this node as the group's owner.
func (n *node) prefers(group int) bool {
	r := n.ring
	if r == nil {
		r = n.w.first
	}
	a, _ := r.Group(ring.GroupID(group))
	return a.Replicas[0].Node == n.name
}

// step passes a message to Raft. Raft panics if a replica has forgotten what it had acknowledged.
// Only the mutant that ignores watermarks runs such a replica, which then halts.
func (r *rep) step(m *raftpb.Message) {
	if r.image().regressed {
		defer func() {
			if p := recover(); p != nil {
				r.n.w.stats.Halted++
				r.n.w.trace("halted", r.rid, 0, 0)
				r.end()
			}
		}()
	}
	r.g.Step(r.n.clock(), m)
}

// end ends the replica's work for good.
func (r *rep) end() {
	if s := r.own.serve; s != nil {
		r.own.serve = nil
		r.n.alarms.Close(ring.ShardID(r.group-1), s.token)
		s.endRooms()
		s.do(s.t.Lost(nil))
	}
	if q := r.n.seq; q != nil && q.r == r {
		r.n.seq = nil
	}
	r.gone = true
}

// stop ends the process and its pending work.
func (n *node) stop() {
	n.inc++
	n.rooms = nil
	n.up = false
	n.paused = false
	n.syncing = false
	n.sending = false
	n.applying = false
	n.vital, n.seq, n.alarmsWoken = 0, nil, false
	n.deferred = nil
	n.appends = nil
	n.waiting = nil
	n.applies = nil
	n.owed, n.crashIn, n.failSync = 0, 0, false
	n.hung, n.stuck, n.stalls = false, nil, false
	n.reps = make([]*rep, n.w.groups)
}

// crash ends the process between two effects. A suffix of the unsynced operations is lost.
func (n *node) crash() {
	lost := n.disk.crash(n.w.rng)
	n.w.trace("crash", uint64(n.id), uint64(n.inc), uint64(lost))
	n.stop()
	outage := n.w.outage()
	if n.quick {
		outage, n.quick = n.w.between(time.Millisecond, timing.Promise/4), false
	}
	n.startAfter(outage)
}

// startAfter starts the process later, unless something else has done so.
func (n *node) startAfter(d time.Duration) {
	inc := n.inc
	n.w.after(d, func() {
		if n.inc == inc && !n.up {
			n.start()
		}
	})
}

// wipe erases the disk. The next process is a new node, which asks to join.
func (n *node) wipe() {
	for g, img := range n.disk.cur {
		if img == nil {
			continue
		}
		if mutant.has(wipedRejoins) {
			n.disk.place(g, newImage(img.rid, n.w.models[g].founders))
			n.seen[g], n.synced[g] = progress{}, progress{}
			continue
		}
		n.w.lose(img.rid)
	}
	if !mutant.has(wipedRejoins) {
		n.becomeNew(false)
	}
}

// effect is called before each effect on the outside. A crash may come first; then it returns
// false, and the process is gone.
func (n *node) effect() bool {
	if n.crashIn > 0 {
		if n.crashIn--; n.crashIn == 0 {
			n.w.count(n.crashFor)
			n.crash()
		}
	}
	return n.up
}

// do runs fn in the process with number inc: later if the process is paused, and never if it is
// gone.
func (n *node) do(inc int, fn func()) {
	if !n.up || n.inc != inc {
		return
	}
	if n.paused {
		n.deferred = append(n.deferred, func() { n.do(inc, fn) })
		return
	}
	fn()
}

func (n *node) pause(d time.Duration) {
	if !n.up || n.paused {
		return
	}
	n.w.count(pause)
	n.w.trace("pause", uint64(n.id), uint64(d), 0)
	n.freeze()
	inc, mine := n.inc, n.pauses
	n.w.after(d, func() {
		if n.inc == inc && n.pauses == mine && n.paused {
			n.resume()
		}
	})
}

// freeze pauses the process until resume.
func (n *node) freeze() {
	n.paused = true
	n.pauses++
}

func (n *node) resume() {
	n.w.trace("resume", uint64(n.id), uint64(len(n.deferred)), 0)
	n.paused = false
	todo := n.deferred
	n.deferred = nil
	if n.w.cfg.Profile.Batched { // a round of the driver has its ticks after the messages
		for _, fn := range todo {
			fn()
		}
		todo = nil
	}
	// its clock went on; but a burst of ticks would make followers campaign
	for i := 0; i < min(n.owed, 2); i++ {
		n.tickGroups()
	}
	n.owed = 0
	for _, fn := range todo {
		fn()
	}
}

func (n *node) tick() {
	inc := n.inc
	n.w.after(time.Duration(float64(timing.Tick)/n.rate), func() {
		if n.inc != inc || !n.up {
			return
		}
		n.tick()
		if n.paused {
			n.owed++
			return
		}
		n.tickGroups()
	})
}

func (n *node) tickGroups() {
	n.checkDisk()
	n.vitals.tick()
	for _, r := range n.reps {
		if r != nil && n.up && !r.gone {
			r.g.Tick(n.clock())
			r.own.tick()
			n.drain(r)
			if n.up && !r.gone {
				r.tickFlush()
			}
		}
	}
}

func (n *node) byReplica(id uint64) *rep {
	if g := n.w.groupOf(id); n.up && n.reps[g] != nil && n.reps[g].rid == id && !n.reps[g].gone {
		return n.reps[g]
	}
	return nil
}

func (r *rep) leads() bool { return uint64(r.g.Leader()) == r.rid }

func (r *rep) image() *image { return r.n.disk.cur[r.group] }

// anotherVoter returns one of the other voters of the configuration that the replica has applied,
// or the replica itself if it is the only one.
func (r *rep) anotherVoter(rng *rand.Rand) uint64 {
	others := slices.DeleteFunc(slices.Clone(r.g.Voters()), func(v uint64) bool {
		return v == r.rid
	})
	if len(others) == 0 {
		return r.rid
	}
	return others[rng.IntN(len(others))]
}

// handOver hands a group over to another replica. limit is the time by which a stopping node must
// be done, or 0 if the node goes on.
func (r *rep) handOver(to uint64, limit time.Duration) {
	switch s := r.own.serve; {
	case s != nil:
		s.handOver(to, limit)
	case r.n.seq != nil && r.n.seq.r == r:
		if r.g.HandOver(replicaID(to)) {
			r.n.w.stats.Released++
		}
	}
}

// owns reports whether the replica's node holds an open token of its group.
func (r *rep) owns() bool { return r.own.serve != nil || r.n.seq != nil && r.n.seq.r == r }
