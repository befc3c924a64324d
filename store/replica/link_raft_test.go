package replica

import (
	"bytes"
	"io"
	"log"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// raftEnd is one of two voters at the ends of a link.
type raftEnd struct {
	*linkEnd
	rn      *raft.RawNode
	log     *raft.MemoryStorage
	applied []*raftpb.Entry
}

func newRaftEnd(t *testing.T, id uint64) *raftEnd {
	e := &raftEnd{linkEnd: newLinkEnd(t), log: raft.NewMemoryStorage()}
	noErr(t, e.log.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		Index: new(uint64(1)), Term: new(uint64(1)),
		ConfState: &raftpb.ConfState{Voters: []uint64{1, 2}}}}))
	var err error
	e.rn, err = raft.NewRawNode(&raft.Config{ID: id, ElectionTick: math.MaxInt16, HeartbeatTick: 1,
		Storage: e.log, MaxSizePerMsg: 256 << 10, MaxInflightMsgs: 16,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}})
	noErr(t, err)
	return e
}

// stepRaft takes the first n frames, and does one tick.
func (e *raftEnd) stepRaft(frames *[][]byte, n int) {
	some := (*frames)[:min(n, len(*frames))]
	*frames, e.got = (*frames)[len(some):], nil
	e.now += e.d.cfg.Timing.Tick
	e.take(&some)
	for _, m := range e.got {
		noErr(e.t, e.rn.Step(m.Message))
	}
	e.d.tickLinks()
	for e.rn.Tick(); e.rn.HasReady(); {
		rd := e.rn.Ready()
		noErr(e.t, e.log.Append(rd.Entries))
		e.applied = append(e.applied, rd.CommittedEntries...)
		for _, m := range rd.Messages {
			e.send(1, m)
		}
		e.rn.Advance(rd)
	}
}

func (e *raftEnd) leads() bool { return e.rn.BasicStatus().RaftState == raft.StateLeader }

// Appends are trimmed, cut and overtaken while frames are lost, leaders change, and the
// connection breaks. Both logs must end up equal and complete.
func TestLogsAgreeAcrossAFaultyLink(t *testing.T) {
	data := make([]byte, 200<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	for seed := range uint64(slowtest.Pick(3, 60)) {
		rng := rand.New(rand.NewPCG(seed, 0))
		a, b := newRaftEnd(t, 1), newRaftEnd(t, 2)
		for range 600 {
			if rng.IntN(2) == 0 {
				a, b = b, a
			}
			switch n := rng.IntN(100); {
			case n < 2:
				noErr(t, a.rn.Campaign())
			case n < 3:
				a.down, a.main = rng.IntN(2) == 0, nil
				a.d.Unreachable(2)
			case n < 6:
				a.rn.ReportUnreachable(b.rn.BasicStatus().ID)
			case n < 9 && len(a.main) > 0:
				a.main = a.main[1:]
			case n < 12:
				a.stalled = !a.stalled
			case n < 30 && a.leads():
				noErr(t, a.rn.Propose(data[rng.IntN(len(data)):]))
			case n < 40:
				a.stepRaft(&b.urgent, rng.IntN(8))
			default:
				a.stepRaft(&b.main, rng.IntN(16))
			}
		}
		a.down = false
		b.down = false
		a.stalled = false
		b.stalled = false
		for i := range 600 {
			a, b = b, a
			if i%15 == 0 && a.rn.BasicStatus().Lead == raft.None {
				noErr(t, a.rn.Campaign())
			}
			a.stepRaft(&b.main, math.MaxInt)
		}
		for _, e := range []*raftEnd{a, b} {
			if last, _ := e.log.LastIndex(); last < 2 || len(e.applied) != int(last-1) {
				t.Fatalf("seed %d: %d of %d entries are applied", seed, len(e.applied), last-1)
			}
		}
		if !slices.EqualFunc(a.applied, b.applied, func(x, y *raftpb.Entry) bool {
			return x.GetTerm() == y.GetTerm() && bytes.Equal(x.GetData(), y.GetData())
		}) {
			t.Fatalf("seed %d: the logs differ", seed)
		}
	}
}
