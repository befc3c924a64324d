package replica

import (
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// doomedGroup is a Raft group in which a seed decides everything: nobody campaigns unless told to.
// Its leaders acquire, write keys that are all different, and change the voters.
type doomedGroup struct {
	rnd      *rand.Rand
	replicas []*doomedReplica // replica i + 1
	flying   []*raftpb.Message
	added    uint64 // the highest ID that was ever proposed
	written  int
	acked    []string
	// committed is a position that some replica has applied, and the keys up to it.
	committed     shard.Position
	committedKeys []string
}

type doomedReplica struct {
	id      uint64
	rn      *raft.RawNode
	log     *raft.MemoryStorage
	cut     bool
	conf    *raftpb.ConfState
	at      shard.Position
	keys    keyList
	term    uint64 // of the last applied entry
	asked   uint64 // the term in which it last proposed an acquire
	seq     uint64
	waiting map[string]bool // keys that it has proposed
}

// keyList is a state in which all values are empty.
type keyList []string

func (keyList) Get([]byte) ([]byte, bool, error) { return nil, false, nil }

func (l keyList) Scan(_, _ []byte, _ bool, fn func(key, value []byte) bool) error {
	for _, k := range l {
		fn([]byte(k), nil)
	}
	return nil
}

func newDoomedGroup(t *testing.T, seed uint64) *doomedGroup {
	g := &doomedGroup{rnd: rand.New(rand.NewPCG(seed, 0)), added: 3}
	for id := uint64(1); id <= 6; id++ {
		r := &doomedReplica{id: id, log: raft.NewMemoryStorage(),
			at:   shard.Position{Index: bootIndex},
			conf: &raftpb.ConfState{Voters: []uint64{1, 2, 3}}, waiting: map[string]bool{}}
		err := r.log.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
			Index: new(uint64(bootIndex)), Term: new(uint64(bootTerm)), ConfState: r.conf}})
		if err == nil {
			err = r.log.SetHardState(newHardState(bootTerm, 0, bootIndex))
		}
		if err == nil {
			r.rn, err = raft.NewRawNode(&raft.Config{ID: id, ElectionTick: 10, HeartbeatTick: 1,
				Storage: r.log, Applied: bootIndex, MaxSizePerMsg: 100, MaxInflightMsgs: 8,
				DisableProposalForwarding: true, StepDownOnRemoval: true,
				Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}})
		}
		if err != nil {
			t.Fatal(err)
		}
		g.replicas = append(g.replicas, r)
	}
	return g
}

// step does one random thing. Raft may refuse any of them.
func (g *doomedGroup) step(t *testing.T) {
	r := g.replicas[g.rnd.IntN(len(g.replicas))]
	switch n := g.rnd.IntN(200); {
	case n < 4:
		r.cut = !r.cut && n < 2
	case n < 7:
		_ = r.rn.Campaign()
	case n < 90 && r.rn.BasicStatus().RaftState == raft.StateLeader:
		g.lead(r)
	case len(g.flying) > 0:
		i := g.rnd.IntN(min(len(g.flying), 3))
		m := g.flying[i]
		g.flying = slices.Delete(g.flying, i, i+1)
		if r = g.replicas[m.GetTo()-1]; !r.cut && !g.replicas[m.GetFrom()-1].cut {
			_ = r.rn.Step(m)
		}
	}
	for r.rn.HasReady() {
		rd := r.rn.Ready()
		if err := r.log.Append(rd.Entries); err != nil {
			t.Fatal(err)
		}
		g.flying = append(g.flying, rd.Messages...)
		for _, e := range rd.CommittedEntries {
			g.apply(t, r, e)
		}
		r.rn.Advance(rd)
	}
}

func (g *doomedGroup) lead(r *doomedReplica) {
	term, f := r.rn.BasicStatus().HardState.GetTerm(), r.at.Fence
	switch n := g.rnd.IntN(10); {
	case n < 2 || r.term != term:
		r.rn.Tick()
	case r.asked != term:
		r.asked, r.seq = term, 0
		_ = r.rn.Propose(shard.AppendAcquire(nil, shard.Acquire{Prev: f.Token, Term: term,
			Epoch: f.Epoch, Holder: shard.Holder{Replica: ring.ReplicaID(r.id), Node: 1, Boot: 1}}))
	case f.Term != term:
	case n == 2 && len(r.conf.GetVotersOutgoing()) == 0:
		// Some changes are of an older ring, and the fence refuses them.
		epoch := uint64(f.Epoch) + uint64(g.rnd.IntN(4))
		cc := &raftpb.ConfChangeV2{Context: binary.AppendUvarint(nil, max(epoch, 2)-1)}
		change := func(kind raftpb.ConfChangeType, id uint64) {
			cc.Changes = append(cc.Changes, &raftpb.ConfChangeSingle{Type: kind.Enum(),
				NodeId: &id})
		}
		if g.added < uint64(len(g.replicas)) && g.rnd.IntN(3) > 0 {
			g.added++
			change(raftpb.ConfChangeAddNode, g.added)
		}
		voters := r.conf.GetVoters()
		if v := voters[g.rnd.IntN(len(voters))]; v != r.id && len(voters) > 2 {
			change(raftpb.ConfChangeRemoveNode, v)
		}
		if len(cc.Changes) > 0 {
			_ = r.rn.ProposeConfChange(cc)
		}
	default:
		g.written++
		r.seq++
		key := fmt.Sprint(g.written)
		r.waiting[key] = true
		_ = r.rn.Propose(shard.AppendWrite(shard.AppendBatchHead(nil, f.Token, r.seq, 1),
			&shard.Write{Key: []byte(key)}))
	}
}

func (g *doomedGroup) apply(t *testing.T, r *doomedReplica, e *raftpb.Entry) {
	var c shard.Command
	f, err := retrace(nil, r.at.Fence, &c, e)
	if err != nil {
		t.Fatal(err)
	}
	if e.GetType() != raftpb.EntryNormal {
		var cc raftpb.ConfChangeV2
		if err := group.DecodeConfChange(e, &cc); err != nil {
			t.Fatal(err)
		}
		if epoch, _ := group.ChangeEpoch(&cc); len(cc.Changes) == 0 || epoch >= f.Epoch {
			r.conf = r.rn.ApplyConfChange(&cc)
		}
	} else if c.Kind == shard.KindBatch && f != r.at.Fence {
		key := string(c.Writes[0].Key)
		r.keys = append(r.keys, key)
		if r.waiting[key] {
			g.acked = append(g.acked, key)
		}
	}
	r.at, r.term = shard.Position{Index: e.GetIndex(), Fence: f}, e.GetTerm()
	if r.at.Index > g.committed.Index && g.rnd.IntN(3) == 0 {
		g.committed, g.committedKeys = r.at, slices.Clone(r.keys)
	}
}

// check destroys each subset of the replicas in turn, and restores from the rest.
func (g *doomedGroup) check(t *testing.T, seen map[string]int) error {
	var all []*Survivor
	lacks := map[*Survivor]string{}
	for _, r := range g.replicas {
		s := &Survivor{Replica: ring.ReplicaID(r.id), applied: r.at, state: r.keys,
			entries: r.log.Entries}
		s.Last, _ = r.log.LastIndex()
		s.Term, _ = r.log.Term(s.Last)
		has := map[string]bool{}
		err := s.Replay(func(ws []shard.Write) error {
			for _, w := range ws {
				has[string(w.Key)] = true
			}
			return nil
		})
		if err == nil {
			err = s.findVoters(r.conf)
		}
		if err != nil {
			t.Fatal(err)
		}
		absent := func(key string) bool { return !has[key] }
		if i := slices.IndexFunc(g.acked, absent); i >= 0 {
			lacks[s] = g.acked[i]
		}
		if ok, _ := s.Has(g.committed); ok && slices.ContainsFunc(g.committedKeys, absent) {
			return fmt.Errorf("replica %d seems to have index %d, and has %v of %v", r.id,
				g.committed.Index, slices.Sorted(maps.Keys(has)), g.committedKeys)
		}
		all = append(all, s)
	}
	for set := 1; set < 1<<len(all); set++ {
		left := slices.DeleteFunc(slices.Clone(all),
			func(s *Survivor) bool { return set>>(s.Replica-1)&1 == 0 })
		c := ChooseSurvivor(left)
		best := left[c.Best]
		switch key, lost := lacks[best]; {
		case c.Complete && lost:
			return fmt.Errorf("of the replicas %06b, %d is complete but lacks write %s", set,
				best.Replica, key)
		case !c.Complete && len(left) == len(all):
			return fmt.Errorf("all replicas are there, and %d is not complete", best.Replica)
		case lost:
			seen["loss"]++
		case c.Complete && len(best.voters) > 1 && len(g.acked) > 0:
			seen["complete while voters change"]++
		}
	}
	return nil
}

func destroyGroups(t *testing.T, seeds int, seen map[string]int) error {
	for seed := range uint64(seeds) {
		g := newDoomedGroup(t, seed)
		for step := range 3000 {
			g.step(t)
			if step%40 != 0 {
				continue
			}
			if err := g.check(t, seen); err != nil {
				return fmt.Errorf("seed %d, step %d: %w", seed, step, err)
			}
		}
	}
	return nil
}

// A shard that is called complete has all acknowledged writes, whichever replicas are destroyed,
// and whenever.
func TestCompleteSurvivors(t *testing.T) {
	seen := map[string]int{}
	if err := destroyGroups(t, slowtest.Pick(20, 300), seen); err != nil {
		t.Fatal(err)
	}
	t.Log(seen)
	if len(seen) != 2 {
		t.Errorf("the seeds have only shown %v", seen)
	}
}

func TestRegressedSurvivorProvesNothing(t *testing.T) {
	voters := [][]ring.ReplicaID{{1, 2, 3}}
	copies := []*Survivor{{Replica: 1, Term: 2, Last: 5, voters: voters},
		{Replica: 2, Term: 2, Last: 6, voters: voters, Regressed: true}}
	if got, want := ChooseSurvivor(copies), (Choice{Best: 1, Present: 1, Voters: 3}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
