package replica

import (
	"bytes"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
)

// leaderFacts waits until some node's facts about the group satisfy ok.
func leaderFacts(t *testing.T, what string, nodes []*driverNode, g ring.GroupID,
	ok func(group.Facts) bool) (*driverNode, group.Facts) {
	t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	var last group.Facts
	for time.Now().Before(deadline) {
		for _, n := range nodes {
			all, err := n.d.Facts(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range all {
				if f.Group != g {
					continue
				}
				last = f
				if ok(f) {
					return n, f
				}
			}
		}
	}
	t.Fatalf("waited in vain for %s; the last facts: %+v", what, last)
	return nil, group.Facts{}
}

// handOver makes the group's present owner hand it to a node as soon as that could lead.
func handOver(t *testing.T, nodes []*driverNode, g ring.GroupID, to ring.NodeID) {
	t.Helper()
	var last error
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); {
		owner, _ := leaderFacts(t, "an owner", nodes, g, func(group.Facts) bool { return true })
		if owner.id == to {
			return
		}
		if last = owner.d.HandOver(t.Context(), g, to); last == nil {
			return
		}
	}
	t.Fatalf("nobody could hand the group to node %s: %v", to, last)
}

// TestDriversMoveAReplica moves a group from nodes {1,2,3} to a set that includes node 4, with the
// rings that a sequencer would make.
func TestDriversMoveAReplica(t *testing.T) {
	// Logs are truncated early: the new replica needs a snapshot.
	w, nodes := startDrivers(t, 16<<10)
	n4 := &driverNode{id: 4, fs: vfs.NewCrashableMem()}
	startEmpty(t, w, n4, 16<<10)
	t.Cleanup(func() { n4.stop(t, w) })
	all := append(slices.Clone(nodes), n4)
	const g = 0
	moved := ring.ShardID(g).Group()
	owner := owned(t, nodes...)[g]
	owner.put(t, g, "a", 300)

	adopt := func(epoch ring.Epoch, reps []ring.Replica) {
		t.Helper()
		for _, n := range all {
			if !slices.ContainsFunc(reps, func(r ring.Replica) bool { return r.Node == n.id }) {
				continue
			}
			if err := n.d.Start(t.Context(), GroupSpec{Group: moved, Epoch: epoch, Replicas: reps,
				Owner: n.owner}); err != nil {
				t.Fatal(err)
			}
		}
	}
	reps := append(firstReplicas(g), ring.Replica{Node: 4, ID: 9, Role: ring.Learner})
	adopt(2, reps)
	leader, f := leaderFacts(t, "a filled learner", all, moved, func(f group.Facts) bool {
		return slices.Contains(f.Filled, 9)
	})
	if slices.Contains(f.Voters, 9) || !slices.Contains(f.Learners, 9) || f.Epoch != 2 {
		t.Fatalf("the new replica is to be a learner: %+v", f)
	}
	victim := nodes[0]
	if victim == leader {
		victim = nodes[1]
	}
	for i := range reps {
		switch {
		case reps[i].Node == 4:
			reps[i].Role = ring.Voter
		case reps[i].Node == victim.id:
			reps[i].Role = ring.Outgoing
		}
	}
	adopt(3, reps)
	_, f = leaderFacts(t, "the swap", all, moved, func(f group.Facts) bool {
		return !f.Joint && slices.Contains(f.Voters, 9) &&
			!slices.Contains(f.Voters, ring.ReplicaID(victim.id))
	})
	if len(f.Voters) != 3 || len(f.Learners) != 0 || f.Epoch != 3 {
		t.Fatalf("after the swap: %+v", f)
	}
	if err := victim.d.Remove(t.Context(), moved); err != nil {
		t.Fatal(err)
	}
	if rec, err := victim.e.Replica(moved); err != nil || rec.Replica != 0 ||
		rec.MinNext != ring.ReplicaID(victim.id)+1 {
		t.Fatalf("no tombstone: %+v, %v", rec, err)
	}
	// Neither the removed replica nor an earlier one comes back, even if an old ring arrives late.
	if err := victim.d.Start(t.Context(), GroupSpec{Group: moved, Epoch: 1,
		Replicas: firstReplicas(g), Founders: []ring.ReplicaID{1, 2, 3},
		Owner: victim.owner}); err == nil {
		t.Fatal("a removed replica was made again")
	}
	leader.put(t, g, "b", 100)
	deadline := time.Now().Add(20 * time.Second)
	for n4.value(t, g, "b") != 100 || n4.value(t, g, "a") != 300 {
		if time.Now().After(deadline) {
			t.Fatalf("the new replica has a=%d and b=%d, want 300 and 100", n4.value(t, g, "a"),
				n4.value(t, g, "b"))
		}
	}
	// The new replica can take over the shard, and the others survive the end of the old owner.
	handOver(t, all, moved, 4)
	n4.owner.wait(t, "the new replica to own the shard", func() bool {
		return n4.owner.leases[g] != nil
	})
	n4.put(t, g, "c", 50)
}

// TestRunningReplicaIsReplaced: a node missed the rings that removed its replica, and gets the one
// that gives it a new replica. The old replica runs until its group has removed it. Then the new
// one is filled.
func TestRunningReplicaIsReplaced(t *testing.T) {
	_, nodes := startDrivers(t, 16<<10)
	const g = 0
	moved := ring.ShardID(g).Group()
	owner := owned(t, nodes...)[g]
	owner.put(t, g, "a", 40)
	victim := nodes[0]
	if victim == owner {
		victim = nodes[1]
	}
	reps := slices.Clone(firstReplicas(g))
	reps = slices.DeleteFunc(reps, func(r ring.Replica) bool { return r.Node == victim.id })
	reps = append(reps, ring.Replica{Node: victim.id, ID: 9, Role: ring.Learner})
	departed := func() bool {
		var said []Configuration
		for _, n := range nodes {
			c, ok, err := ReadConfiguration(n.e, moved)
			if err != nil || !ok {
				t.Fatal(ok, err)
			}
			said = append(said, c)
		}
		return Departed(ring.ReplicaID(victim.id), said)
	}
	if departed() {
		t.Fatal("the old replica has departed, and nobody has removed it")
	}
	for _, n := range nodes {
		if err := n.d.Start(t.Context(), GroupSpec{Group: moved, Epoch: 2, Replicas: reps,
			Owner: n.owner}); (err != nil) != (n == victim) {
			t.Fatal(err)
		}
	}
	leaderFacts(t, "the group to remove the old one", nodes, moved, func(f group.Facts) bool {
		return !f.Joint && len(f.Voters) == 2
	})
	for deadline := time.Now().Add(20 * time.Second); !departed(); {
		if time.Now().After(deadline) {
			t.Fatal("nobody says that the old replica has departed")
		}
	}
	noErr(t, victim.d.Remove(t.Context(), moved))
	noErr(t, victim.d.Start(t.Context(), GroupSpec{Group: moved, Epoch: 2, Replicas: reps,
		Owner: victim.owner}))
	if rec, err := victim.e.Replica(moved); err != nil || rec.Replica != 9 {
		t.Fatalf("the node holds %+v (%v), and the ring says replica 9", rec, err)
	}
	leaderFacts(t, "the new replica to be filled, without the old one", nodes, moved,
		func(f group.Facts) bool {
			return slices.Contains(f.Filled, 9) && slices.Contains(f.Learners, 9) &&
				len(f.Voters) == 2
		})
	deadline := time.Now().Add(20 * time.Second)
	for victim.value(t, g, "a") != 40 {
		if time.Now().After(deadline) {
			t.Fatalf("the new replica has a=%d, want 40", victim.value(t, g, "a"))
		}
	}
}

// confWitness stands between a driver and its network. When the node sends something after its
// group's stored configuration has changed, confWitness keeps a copy of the disk as if the power
// had failed at that moment, without any unsynced data.
type confWitness struct {
	port
	n     *driverNode
	group ring.GroupID
	last  []byte // driver's goroutine only
	seen  chan confSeen
}

type confSeen struct {
	conf []byte
	disk *vfs.MemFS
}

// SendRaft runs on the driver's goroutine. While the appender stores a change, that is visible
// before it is synced, but the group has not applied it yet. At any other time, the store has the
// state on which this message is based.
func (c *confWitness) SendRaft(to ring.NodeID, body []byte) {
	defer c.port.SendRaft(to, body)
	if m := c.n.d.groups[c.group]; m == nil || m.unacked > 0 {
		return
	}
	if conf, ok, err := c.n.e.GroupRecord(c.group, store.RecordConf); err != nil {
		panic(err)
	} else if ok && !bytes.Equal(conf, c.last) {
		c.last = bytes.Clone(conf)
		c.seen <- confSeen{c.last, c.n.fs.CrashClone(vfs.CrashCloneCfg{})}
	}
}

// check waits until the node has sent something after one more change, and checks the copy of the
// disk made then.
func (c *confWitness) check(t *testing.T, change int) {
	t.Helper()
	var s confSeen
	select {
	case s = <-c.seen:
	case <-time.After(20 * time.Second):
		t.Fatalf("node %v has not said anything since change %d", c.n.id, change)
	}
	e, err := store.Open("data", store.Options{FS: s.disk, Logger: slog.New(slog.DiscardHandler),
		Fatal: func(msg string) { panic(msg) }})
	noErr(t, err)
	defer e.Close()
	conf, _, err := e.GroupRecord(c.group, store.RecordConf)
	noErr(t, err)
	if !bytes.Equal(conf, s.conf) {
		t.Errorf("node %v spoke after change %d, and the power failed: its disk has configuration %q, it had applied %q",
			c.n.id, change, conf, s.conf)
	}
}

// TestChangeIsSyncedBeforeAnythingIsSaid: after a replica has applied a configuration change,
// nothing may leave the node before the change is synced. Other nodes may let removed replicas go
// because of that message, and a power failure erases the knowledge that a change is committed. The
// simulation found this. Each change here is of one replica: the end of a joint change adds a log
// entry, and its sync would hide a missing one.
func TestChangeIsSyncedBeforeAnythingIsSaid(t *testing.T) {
	const g, changes = 0, 6
	changed := ring.ShardID(g).Group()
	var witnesses []*confWitness
	_, nodes := startDriversWith(t, 0, func(w *wire, n *driverNode) {
		c := &confWitness{port: port{w, n.id}, n: n, group: changed,
			seen: make(chan confSeen, changes+1)}
		n.net, witnesses = c, append(witnesses, c)
	})
	owned(t, nodes...) // from here on nothing is written to the logs
	for i := range changes + 1 {
		reps := firstReplicas(g)
		if i%2 == 1 {
			// Node 4 does not run.
			reps = append(reps, ring.Replica{Node: 4, ID: ring.ReplicaID(10 + i),
				Role: ring.Learner})
		}
		for _, n := range nodes {
			if err := n.d.Start(t.Context(), GroupSpec{Group: changed, Epoch: ring.Epoch(1 + i),
				Replicas: reps, Owner: n.owner}); err != nil {
				t.Fatal(err)
			}
		}
		leaderFacts(t, "the change", nodes, changed, func(f group.Facts) bool {
			return !f.Joint && len(f.Voters) == 3 && len(f.Learners) == i%2
		})
		for _, c := range witnesses {
			c.check(t, i) // the first call finds the group's first configuration
		}
	}
}
