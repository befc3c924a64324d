package sim

import (
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"runtime/debug"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/replica/group"
)

const (
	// formationTime is the time for a cluster to form before the first fault.
	formationTime = 500 * time.Millisecond

	machines = maxNodes + 1

	maxEvents  = 10_000_000 // maximum for a run; some 300,000 are usual
	maxPending = 100_000    // maximum at a time; some hundreds are usual
	// calmFor is the last part of a run. No faults begin, all earlier ones end, every shard must
	// serve, and every object is read.
	calmFor = 16 * time.Second
	// serveWithin is the time after the last fault by which every shard must have answered a call.
	// It covers messages that are late by four election timeouts, an fsync of three, two elections
	// of two each, and the calls between.
	serveWithin = 6 * time.Second
)

var raftLogger = replica.RaftLogger(slog.New(slog.DiscardHandler))

// Config describes a run. The same Config gives the same run, event by event, if crypto/rand is
// seeded too: Raft draws its election jitter from it.
type Config struct {
	Seed    uint64
	Virtual time.Duration // default 120 s; the last 16 s are calm
	Profile Profile
	// HistoryOnly skips the checks during the run, so that only the clients' history is checked. It
	// measures how well that alone finds mutants.
	HistoryOnly bool
	// Stored makes no node apply tasks early, see unflushed. Old seeds need it.
	Stored bool
	Log    io.Writer // receives every event as text; nil for none
}

// Result of a run.
type Result struct {
	Violation *Violation // nil if there was none
	Hash      uint64     // hash of all events
	On        Classes    // active classes of faults
	Stats     Stats
	Ops       []Op
	Chains    [][]Version // by object: the versions that took effect
	// Wrong counts the messages that groups refused because they cannot be true, by the machine
	// that sent them.
	Wrong [machines]int
}

// world is the state of one run.
type world struct {
	scheduler
	cfg    Config
	on     Classes
	calm   time.Duration // when faults end
	stop   time.Duration // when clients end
	net    network
	nodes  []*node  // indexed by machine
	models []*model // indexed by group: the system group, then the shards'
	keep   int      // number of log entries to keep

	groups   int // number of groups: the system group and one for each shard
	members  int // maximum number of members
	copies   int // wanted copies of a shard
	least    int // minimum number of members
	first    *ring.Ring
	newest   *ring.Ring           // newest committed ring
	rings    [][]byte             // committed rings by epoch, from 1
	names    ring.NodeID          // newest node ID
	slots    map[ring.NodeID]int  // machines of present and former nodes
	homes    []home               // indexed by replica
	lost     map[uint64]bool      // replicas whose disk has lost something or everything
	inChange int                  // group whose voters last crashed during a change
	apart    [machines]bool       // machines of these voters
	lostAt   time.Duration        // time of the last loss of a disk
	going    map[ring.NodeID]bool // members that a proposed ring marks as leaving
	fates    map[ring.NodeID]*fate
	absent   *absent // see keepAway; nil if there is none
	// called when a leave or remove is committed; may be nil
	onDismissed func()
	// mutants only: machines whose node runs a second time, and the machine of the second process
	ghosts map[int]int

	policy, stalePolicy tenure.Policy
	limits              group.Limits

	clock     bool // leases rest on promises and clocks, otherwise on rounds of messages
	cuts      uint64
	slowed    uint64
	trial     *trial       // nil if there is none
	slowdown  *slowdown    // nil without Profile.Progress
	changeAt  changeMoment // when the next trial begins; 0: none is planned
	powerNext bool         // lose power at the next reply

	audiences []*audience // by object; nil without Profile.Sockets
	socketRng *rand.Rand
	backup    *backup // nil without Profile.Moments
	diary     *diary  // nil without Profile.Work

	fired   map[uint64]int64 // due time of the alarm that an operation ran
	ops     []Op
	kinds   []opKind
	asked   time.Duration   // start of the calls to every shard
	served  []time.Duration // by group: time of the first answer after that
	gates   []uint64        // by group: newest log index that a reply depended on
	broken  *Violation
	wrong   [machines]int // see Result
	stats   Stats
	clients []*client
}

// Run runs one seed.
func Run(cfg Config) (res Result) {
	w := newWorld(cfg)
	w.run()
	w.finish()
	res = Result{Violation: w.broken, Hash: w.hash, On: w.on, Stats: w.stats, Ops: w.ops,
		Wrong: w.wrong}
	for _, m := range w.models[1:] {
		for o := range objects {
			res.Chains = append(res.Chains, m.chains[o])
		}
	}
	return res
}

func newWorld(cfg Config) *world {
	if cfg.Virtual == 0 {
		cfg.Virtual = 120 * time.Second
	}
	if cfg.Profile.Progress {
		cfg.Virtual = max(cfg.Virtual, slowdownRun)
	}
	if cfg.Profile.Pairs {
		cfg.Virtual = max(cfg.Virtual, pairsRun)
	}
	cfg.Profile.fill()
	w := &world{
		scheduler: newScheduler(cfg.Seed, cfg.Log),
		cfg:       cfg,
		calm:      cfg.Virtual - calmFor,
		stop:      cfg.Virtual - time.Second,
	}
	w.build()
	return w
}

func (w *world) build() {
	w.on = w.drawClasses()
	if only := w.cfg.Profile.Only; only != 0 {
		w.on = only
	}
	w.on &^= w.cfg.Profile.Never
	w.on |= w.cfg.Profile.Also
	w.keep = 10 + w.pick(41)
	w.net = network{w: w, loss: w.rng.Float64() * 0.05, repeat: w.rng.Float64() * 0.05,
		late: w.rng.Float64() * 0.03}
	w.policy = tenure.Policy{
		Mailbox:      1 + w.pick(4),
		MailboxBytes: 250 + w.pick(1000),
		HeldBytes:    w.pick(3 * replyBytes),
		CacheBytes:   w.pick(400),
		IdleTicks:    uint64(1 + w.pick(40)),
	}
	w.stalePolicy = w.policy
	w.stalePolicy.AllowStaleReplies = true
	w.clock = w.chance(0.5)
	if w.cfg.Profile.Lease != "" {
		w.clock = w.cfg.Profile.Lease == "clock"
	}
	n := w.drawSize()
	w.members = min(n+1, maxNodes)
	w.drawCopies()
	w.groups = 1 + 2*w.members // the system shard, and two shards for each member
	w.slots = map[ring.NodeID]int{}
	w.lost = map[uint64]bool{}
	w.going = map[ring.NodeID]bool{}
	w.fates = map[ring.NodeID]*fate{}
	w.ghosts = map[int]int{}
	w.gates = make([]uint64, w.groups)
	if w.cfg.Profile.Moments {
		w.backup = newBackup(w.groups)
	}
	for id := range w.members + 1 {
		w.nodes = append(w.nodes, newNode(w, id))
	}
	var members []ring.Member
	for _, n := range w.nodes[:n] {
		n.becomeNew(true)
		members = append(members, ring.Member{ID: n.name, Addr: fmt.Sprintf("machine-%d:1", n.id)})
	}
	var err error
	if w.first, err = ring.First(ring.ClusterID{1}, members, w.groups-1, w.copies); err != nil {
		panic(err)
	}
	w.recordHomes(w.first)
	for g := range w.groups {
		a, _ := w.first.Group(ring.GroupID(g))
		var voters []uint64
		for _, rep := range a.Replicas {
			voters = append(voters, uint64(rep.ID))
		}
		w.models = append(w.models, newModel(g, voters))
	}
	w.models[0].systemPut = w.systemCommitted
	for _, m := range w.models[1:] {
		m.check = w.checkAlarms
	}
	if w.cfg.Profile.Merges {
		w.beginMerging()
	}
	w.fired = map[uint64]int64{}
	w.served = make([]time.Duration, w.groups)
	w.trace("seed", w.cfg.Seed, uint64(w.on), uint64(n))
	w.note(
		"%d nodes, at most %d, log of %d entries, leases by the clock: %v, faults: %v", n,
		w.members, w.keep, w.clock, w.on,
	)
}

// drawSize draws the initial number of nodes. Small clusters are more frequent.
func (w *world) drawSize() int {
	if n := w.cfg.Profile.Nodes; n != 0 {
		return n
	}
	switch p := w.rng.Float64(); {
	case p < 0.45:
		return 3
	case p < 0.70:
		return 4
	case p < 0.85:
		return 5
	case p < 0.93:
		return 6
	}
	return maxNodes
}

// drawCopies draws the wanted number of copies of a shard. With five wanted copies and fewer
// members, there are as many copies as members, and both numbers change together. A disk may only
// be lost if as many members as copies stay.
func (w *world) drawCopies() {
	if w.copies = w.cfg.Profile.Copies; w.copies == 0 {
		w.copies = 3
		if w.chance(0.3) {
			w.copies = 5
		}
	}
	if w.copies == 5 {
		w.members = max(w.members, 5)
	}
	w.least = w.copies
	if w.on&set(wipe, lostTail, cloneDisk) == 0 {
		w.least = 3
	}
}

// drawRate draws the rate of a clock, at the bounds as often as between them.
func (w *world) drawRate() float64 {
	e := timing.Drift
	if !w.on.Has(clockRate) {
		return 1
	}
	w.count(clockRate)
	switch w.pick(4) {
	case 0:
		return 1 - e
	case 1:
		return 1 + e
	}
	return 1 - e + 2*e*w.rng.Float64()
}

func (w *world) run() {
	defer func() {
		if p := recover(); p != nil {
			w.fail("nothing panics", "%v\n%s", p, debug.Stack())
		}
	}()
	for _, n := range w.nodes {
		if n.name != 0 {
			n.start()
		}
	}
	if w.cfg.Profile.Sockets {
		w.holdSockets()
	}
	if w.cfg.Profile.Work {
		w.diary = new(diary)
		w.callWorkers()
	}
	if w.cfg.Profile.Large {
		w.callLedgers()
	}
	for i := range w.cfg.Profile.Clients {
		w.clients = append(w.clients, newClient(w, i, 0))
	}
	w.after(formationTime, w.nextFault)
	w.planSlowness()
	if w.cfg.Profile.Turnover {
		w.nextTurnover()
	}
	w.after(w.calm, func() {
		w.endTrial()
		w.endAllFaults()
		w.callAllShards()
		w.after(serveWithin, w.checkServed)
	})
	for events := 0; w.broken == nil && w.next(w.cfg.Virtual); events++ {
		if events > maxEvents || len(w.heap) > maxPending {
			w.fail("time goes on", "%d events, %d more to come: something feeds itself", events,
				len(w.heap))
		}
	}
}

// finish checks the clients' history.
func (w *world) finish() {
	w.stats.Virtual = w.now
	w.stats.Seeds = 1
	w.countMerges()
	if w.broken != nil {
		return
	}
	w.checkRung()
	w.checkSockets()
	w.checkReturned()
	w.checkSettled()
	w.checkMoments()
	w.checkWork()
	byObject := make([][]Op, (w.groups-1)*objects)
	for i := range w.ops {
		if o := &w.ops[i]; !o.Echo {
			byObject[o.Object] = append(byObject[o.Object], *o)
		}
	}
	for object, ops := range byObject {
		chain := w.models[1+object/objects].chains[object%objects]
		if err := CheckObject(ops, chain); err != nil {
			w.fail("I1 linearizable", "object %d of group %d: %v", object%objects, 1+object/objects,
				err)
			return
		}
	}
}

// acknowledged records an answer that has reached its client.
func (w *world) acknowledged(c *client, o *Op) {
	w.stats.Acked++
	w.stats.Kinds[w.kinds[o.ID-1]]++
	group := 1 + o.Object/objects
	if w.quiet() && o.Call >= w.asked && w.served[group] == 0 {
		w.served[group] = w.now
		w.stats.SlowestServe = max(w.stats.SlowestServe, w.now-w.asked)
	}
	if w.powerNext && !w.quiet() {
		w.powerNext = false
		w.count(powerAfterReply)
		w.powerLoss()
	}
}

// checkServed checks that every shard serves soon after the last fault (I16).
func (w *world) checkServed() {
	for group, at := range w.served {
		if at == 0 && group > 0 {
			w.fail(
				"I16 liveness", "group %d has answered nothing for %v since all faults ended; %s",
				group, serveWithin, w.describe(group),
			)
		}
	}
}

// describe returns the state of a group for an error message.
func (w *world) describe(group int) string {
	m := w.models[group]
	var b strings.Builder
	fmt.Fprintf(&b, "by the log at %d: %+v", m.last(), m.conf)
	for _, n := range w.nodes {
		img := n.disk.cur[group]
		if img == nil {
			continue
		}
		fmt.Fprintf(
			&b, "; node %s holds replica %d of %v at %d of %d in term %d (lost: %v, regressed: %v)",
			n.name, img.rid, img.conf, img.applied, img.last(), img.term, w.lost[img.rid],
			img.regressed,
		)
		if r := n.reps[group]; r != nil {
			fmt.Fprintf(&b, " led by %d", r.g.Leader())
			if f, ok := r.g.Facts(); ok {
				fmt.Fprintf(
					&b, ", owned, filled %v, active %v, joint %v, may lead %v, fence %+v", f.Filled,
					f.Active, f.Joint, r.g.Filled(), r.g.Fence(),
				)
			}
		}
	}
	return b.String()
}

// hint draws an epoch that a starting founder may know.
func (w *world) hint() ring.Epoch { return 1 + ring.Epoch(w.rng.Uint64N(uint64(len(w.rings)+1))) }

// aVoter draws the machine of one of the group's voters.
func (w *world) aVoter(group int) int {
	voters := w.models[group].conf.voters
	return w.nodeOf(voters[w.pick(len(voters))])
}

// stray delivers a copy of a proposal to some replica of the shard, much later, as a node that
// forwards proposals would.
func (w *world) stray(r *rep, data []byte) {
	election := timing.Election()
	w.after(w.between(election/2, 8*election), func() {
		if w.quiet() {
			return
		}
		voters := r.g.Voters()
		if len(voters) == 0 {
			return
		}
		to := voters[w.pick(len(voters))]
		for _, v := range voters { // the leader, if there is one: others drop proposals
			if t := w.nodes[w.nodeOf(v)].byReplica(v); t != nil && t.leads() {
				to = v
			}
		}
		dst := w.nodes[w.nodeOf(to)]
		dst.do(dst.inc, func() {
			t := dst.byReplica(to)
			if t == nil {
				return
			}
			w.count(strayProposal)
			w.trace("stray", r.rid, to, 0)
			t.g.Step(
				dst.clock(),
				&raftpb.Message{
					Type:    raftpb.MsgProp.Enum(),
					From:    new(r.rid),
					To:      new(to),
					Entries: []*raftpb.Entry{{Data: data}},
				},
			)
			dst.drain(t)
		})
	})
}

func (c Config) String() string { return fmt.Sprintf("seed %d", c.Seed) }
