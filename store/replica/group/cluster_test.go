package group

import (
	"fmt"
	"io"
	"log"
	"maps"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

var discard = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}

// link is the path from one replica to another.
type link struct{ from, to uint64 }

// cluster is one group whose replicas use in-memory storage. Unless a test says otherwise, tasks
// complete immediately and messages arrive in order.
type cluster struct {
	t      *testing.T
	now    time.Duration
	g      map[uint64]*Group
	disk   map[uint64]*disk
	kv     map[uint64]map[string]string
	events map[uint64][]Event
	queue  []*raftpb.Message
	pings  []Ping
	ticks  int               // the node's tick count before the replicas started
	drop   func(p Ping) bool // reports which pings are lost; nil loses none
	lame   map[uint64]bool   // replicas that will be regressed at their next start

	cut     map[uint64]bool              // replicas whose incoming and outgoing messages are lost
	slow    map[link][]func()            // deliveries waiting on delayed links
	stuck   map[uint64][]*raftpb.Message // Append tasks waiting on stuck disks
	states  map[uint64]map[string]string // snapshot contents, by index
	narrow  bool                         // replica 1's appends never arrive
	listens observer                     // may be nil
}

// observer is told what the replicas do.
type observer interface {
	outputs(id uint64, o *Output) // called before the output is processed
	sends(m *raftpb.Message)
	takes(m *raftpb.Message, held bool) // held is true if a promise delays it
	asks(p Ping)
}

// newCluster starts replicas 1, 2 and 3, all voters.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := emptyCluster(t)
	for id := range uint64(3) {
		disk := c.newDisk(id + 1)
		noErr(t, disk.ApplySnapshot(&raftpb.Snapshot{Data: SnapshotData(shard.Fence{}, nil),
			Metadata: &raftpb.SnapshotMetadata{
				Index: new(uint64(1)), Term: new(uint64(1)),
				ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}}}}))
		noErr(t, disk.SetHardState(&raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(1))}))
		c.start(id+1, 1, true)
	}
	return c
}

func emptyCluster(t *testing.T) *cluster {
	return &cluster{t: t, g: map[uint64]*Group{}, disk: map[uint64]*disk{},
		kv:     map[uint64]map[string]string{},
		events: map[uint64][]Event{}, cut: map[uint64]bool{}, lame: map[uint64]bool{},
		slow:  map[link][]func(){},
		stuck: map[uint64][]*raftpb.Message{}, states: map[uint64]map[string]string{}}
}

// start starts a replica from its disk's contents.
func (c *cluster) start(id, applied uint64, fresh bool) {
	g, err := New(Config{Group: 1, Storage: c.disk[id], Applied: applied, Timing: LANTiming,
		Epoch: 1, Clock: true, Fresh: fresh, Now: c.now, Ticks: c.ticks, Regressed: c.lame[id],
		Holder: shard.Holder{Replica: ring.ReplicaID(id), Node: ring.NodeID(id), Boot: 7},
		Logger: discard})
	noErr(c.t, err)
	c.g[id] = g
	if c.kv[id] == nil {
		c.kv[id] = map[string]string{}
	}
}

func (c *cluster) ids() []uint64 { return slices.Sorted(maps.Keys(c.g)) }

func (c *cluster) pump() {
	for busy := true; busy; {
		busy = false
		for _, id := range c.ids() {
			for c.g[id].HasReady() {
				busy = true
				c.act(id, c.g[id].Ready())
			}
		}
		for len(c.queue) > 0 {
			m := c.queue[0]
			c.queue = c.queue[1:]
			busy = c.deliver(link{m.GetFrom(), m.GetTo()}, func() { c.step(m) }) || busy
		}
		for len(c.pings) > 0 {
			p := c.pings[0]
			c.pings = c.pings[1:]
			if c.drop == nil || !c.drop(p) {
				busy = c.deliver(link{uint64(p.From), uint64(p.To)}, func() {
					c.g[uint64(p.To)].Ping(c.now, p)
				}) || busy
			}
		}
	}
}

// deliver delivers a message, unless its link loses or delays it.
func (c *cluster) deliver(l link, arrive func()) bool {
	if c.cut[l.from] || c.cut[l.to] || c.g[l.to] == nil {
		return false
	}
	if waiting, ok := c.slow[l]; ok {
		c.slow[l] = append(waiting, arrive)
		return false
	}
	arrive()
	return true
}

func (c *cluster) step(m *raftpb.Message) {
	if c.narrow && m.GetFrom() == 1 && m.GetType() == raftpb.MsgApp {
		return
	}
	g := c.g[m.GetTo()]
	g.Step(c.now, m)
	if c.listens != nil {
		c.listens.takes(m, slices.Contains(g.promise.held, m))
	}
}

func (c *cluster) send(m *raftpb.Message) {
	if c.listens != nil {
		c.listens.sends(m)
	}
	c.queue = append(c.queue, m)
}

func (c *cluster) act(id uint64, o *Output) {
	if c.listens != nil {
		c.listens.outputs(id, o)
		for _, p := range o.Pings {
			c.listens.asks(p)
		}
	}
	c.events[id] = append(c.events[id], o.Lost...)
	for _, m := range o.Send {
		c.send(m)
	}
	c.pings = append(c.pings, o.Pings...)
	events := slices.Clone(o.Events)
	for _, m := range o.Append {
		if waiting, ok := c.stuck[id]; ok {
			c.stuck[id] = append(waiting, m)
			continue
		}
		c.store(id, m)
	}
	for _, a := range o.Apply {
		for _, w := range a.Writes {
			c.kv[id][string(w.Key)] = string(w.Value)
			if w.Delete {
				delete(c.kv[id], string(w.Key))
			}
		}
		c.g[id].ApplyDone(c.now, a)
	}
	c.events[id] = append(c.events[id], events...)
}

// store makes an Append task durable.
func (c *cluster) store(id uint64, m *raftpb.Message) {
	if s := m.GetSnapshot(); !raft.IsEmptySnap(s) {
		noErr(c.t, c.disk[id].ApplySnapshot(s))
		c.kv[id] = map[string]string{}
		maps.Copy(c.kv[id], c.states[s.GetMetadata().GetIndex()])
	}
	noErr(c.t, c.disk[id].Append(m.GetEntries()))
	if m.GetTerm() != 0 {
		noErr(c.t, c.disk[id].SetHardState(&raftpb.HardState{Term: new(m.GetTerm()),
			Vote: new(m.GetVote()), Commit: new(m.GetCommit())}))
	}
	c.g[id].AppendDone(c.now, m, c.send)
}

// disk is what a replica has stored. As with a real driver, snapshots reflect the current state.
type disk struct {
	*raft.MemoryStorage
	snapshot func()
}

func (d *disk) Snapshot() (*raftpb.Snapshot, error) {
	d.snapshot()
	return d.MemoryStorage.Snapshot()
}

func (c *cluster) newDisk(id uint64) *disk {
	d := &disk{MemoryStorage: raft.NewMemoryStorage()}
	d.snapshot = func() {
		g := c.g[id]
		if s, err := d.MemoryStorage.Snapshot(); err != nil ||
			g.Applied() <= s.GetMetadata().GetIndex() {
			return
		}
		_, err := d.CreateSnapshot(g.Applied(), g.conf, SnapshotData(g.fence, nil))
		noErr(c.t, err)
		c.states[g.Applied()] = maps.Clone(c.kv[id])
	}
	c.disk[id] = d
	return d
}

// tick advances time by n ticks. Messages arrive a millisecond after the tick that sends them.
func (c *cluster) tick(n int) {
	for range n {
		c.now += LANTiming.Tick - time.Millisecond
		for _, id := range c.ids() {
			c.g[id].Tick(c.now)
		}
		c.now += time.Millisecond
		c.pump()
	}
}

// heard returns the events reported to a replica's owner since the last call.
func (c *cluster) heard(id uint64) string {
	s := ""
	for _, e := range c.events[id] {
		s += map[EventKind]string{EventLost: "lost", EventOpened: "opened", EventApplied: "applied",
			EventConfirmed: "confirmed"}[e.Kind]
		if e.Kind == EventApplied || e.Kind == EventConfirmed {
			s += fmt.Sprint(" ", e.Pos)
		}
		s += "; "
	}
	delete(c.events, id)
	return s
}

func (c *cluster) want(id uint64, events string) {
	c.t.Helper()
	if got := c.heard(id); got != events {
		c.t.Fatalf("replica %d heard %q, want %q", id, got, events)
	}
}

func put(k, v string) []shard.Write { return []shard.Write{{Key: []byte(k), Value: []byte(v)}} }

func noErr(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
