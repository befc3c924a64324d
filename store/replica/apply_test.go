package replica

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// applyRig is a driver whose loop does not run, with one group in which its replica follows. Only
// what the test asks for happens: rounds, ticks, and the appender's work.
type applyRig struct {
	t      *testing.T
	fs     *vfs.MemFS
	e      *store.Engine
	d      *Driver
	m      *member
	append *store.Batch // the appender's
}

func newApplyRig(t *testing.T) *applyRig {
	fs := vfs.NewCrashableMem()
	e, err := store.Open("data", store.Options{FS: fs, Logger: slog.New(slog.DiscardHandler),
		Fatal: func(msg string) { panic(msg) }})
	noErr(t, err)
	t.Cleanup(func() { noErr(t, e.Close()) })
	d := NewDriver(DriverConfig{Engine: e, Node: 2, Boot: 1, Timing: group.LANTiming,
		Network: port{&wire{nodes: map[ring.NodeID]*Driver{}}, 2},
		Logger:  slog.New(slog.DiscardHandler)})
	group := ring.ShardID(0).Group()
	noErr(t, startHere(d, GroupSpec{Group: group, Replicas: firstReplicas(0),
		Founders: []ring.ReplicaID{1, 2, 3}, Owner: newFollower()}))
	r := &applyRig{t: t, fs: fs, e: e, d: d, m: d.groups[group], append: e.NewBatch()}
	t.Cleanup(func() { noErr(t, r.append.Close()) })
	r.run()
	return r
}

// startHere does what Start does, for a driver whose loop does not run.
func startHere(d *Driver, spec GroupSpec) error {
	if d.update(&spec) == nil {
		return nil
	}
	r, err := d.open(&spec)
	if err != nil {
		return err
	}
	return d.add(r, &spec)
}

// run does rounds and writes until nothing is left to do.
func (r *applyRig) run() {
	for r.d.round(work{}, 0); r.write(); {
		r.d.round(work{}, 0)
	}
}

// write does the appender's work and reports whether there was any.
func (r *applyRig) write() bool {
	a := r.d.disk
	jobs := a.pending
	a.pending = nil
	if len(jobs) == 0 {
		return false
	}
	a.write(r.append, jobs)
	a.inbox.appended(jobs)
	return true
}

// store stores what is due.
func (r *applyRig) store() {
	r.d.apply()
	r.run()
}

// decided returns an Output with a committed entry.
func decided(index uint64, key string, conf *raftpb.ConfState) *group.Output {
	typ := raftpb.MsgStorageApplyResp
	return &group.Output{Apply: []*group.ApplyTask{{Index: index,
		Fence: shard.Fence{Token: 3, Seq: index}, Conf: conf, Done: &raftpb.Message{Type: &typ},
		Writes: []shard.Write{{Key: []byte(key), Value: binary.BigEndian.AppendUint64(nil,
			index)}}}}}
}

// stored checks the state on a disk.
func (r *applyRig) stored(when string, e *store.Engine, index uint64, keys map[string]uint64) {
	r.t.Helper()
	s := NewStateStore(e, r.m.id)
	applied, fence, err := s.Load()
	if err != nil || applied != index || fence.Seq != index {
		r.t.Errorf("%s: index %d and fence %+v are stored, %v; want %d", when, applied, fence, err,
			index)
	}
	for k, want := range keys {
		v, _, err := s.Reader().Get([]byte(k))
		if err != nil || len(v) != 8 || binary.BigEndian.Uint64(v) != want {
			r.t.Errorf("%s: %s is %x, %v; want %d", when, k, v, err, want)
		}
	}
}

// A follower stores its applied entries after a few ticks, all at once.
func TestApplyQueueIsStoredAfterAFewTicks(t *testing.T) {
	r := newApplyRig(t)
	before := r.m.g.Applied()
	r.m.act(decided(2, "a", nil))
	r.m.act(decided(3, "b", nil))
	r.m.act(decided(4, "a", nil))
	r.run()
	if got, _, err := r.m.state.Load(); got != before || err != nil {
		t.Fatalf("index %d is stored at once, %v; it was %d", got, err, before)
	}
	if got := r.m.g.Applied(); got != before {
		t.Fatalf("the group was told that %d is stored", got)
	}
	for range flushTicks {
		r.d.tick(r.d.now())
	}
	r.run()
	r.stored("after a few ticks", r.e, 4, map[string]uint64{"a": 4, "b": 3})
	if got := r.m.g.Applied(); got != 4 || len(r.m.tasks) != 0 || r.m.bytes != 0 {
		t.Fatalf("the group has applied %d, %d tasks are left with %d bytes", got, len(r.m.tasks),
			r.m.bytes)
	}
}

// Unflushed tasks do not grow beyond their limit.
func TestApplyQueueHasALimit(t *testing.T) {
	r := newApplyRig(t)
	for i := uint64(2); ; i++ {
		r.m.act(decided(i, "k", nil))
		if len(r.d.due) > 0 {
			break
		}
		if r.m.bytes >= flushBytes {
			t.Fatalf("%d bytes are left for later", r.m.bytes)
		}
	}
	last := r.m.tasks[len(r.m.tasks)-1].Index
	r.store()
	r.stored("above the limit", r.e, last, map[string]uint64{"k": last})
}

// A configuration change is stored at once, with everything before it, and survives a power
// failure.
func TestApplyQueueEndsWithAChangeOfTheConfiguration(t *testing.T) {
	r := newApplyRig(t)
	r.m.act(decided(2, "a", nil))
	r.m.act(decided(3, "b", &raftpb.ConfState{Voters: []uint64{1, 2}}))
	r.m.act(decided(4, "a", nil))
	r.store()
	crashed, err := store.Open("data", store.Options{FS: r.fs.CrashClone(vfs.CrashCloneCfg{}),
		Logger: slog.New(slog.DiscardHandler), Fatal: func(msg string) { panic(msg) }})
	noErr(t, err)
	defer func() { noErr(t, crashed.Close()) }()
	r.stored("after a crash", crashed, 4, map[string]uint64{"a": 4, "b": 3})
	if m, err := loadMeta(r.m.id, func(rec store.GroupRecord) ([]byte, bool, error) {
		return crashed.GroupRecord(r.m.id, rec)
	}); err != nil || len(m.Conf.GetVoters()) != 2 {
		t.Errorf("the configuration is %v, %v", m.Conf, err)
	}
}

// A snapshot is newer than the unflushed tasks. If they were stored over it, they would take the
// state back.
func TestApplyQueueIsStoredBeforeASnapshot(t *testing.T) {
	r := newApplyRig(t)
	r.m.act(decided(2, "a", nil))
	index, term := uint64(9), uint64(2)
	r.m.act(&group.Output{Append: []*raftpb.Message{{Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: &index, Term: &term}}}}})
	a := r.d.disk
	if len(a.staged) != 2 || a.staged[1].msg.GetSnapshot() == nil {
		t.Fatalf("%d jobs are handed to the appender, want the backlog and the snapshot",
			len(a.staged))
	}
	a.staged = a.staged[:1]
	r.store()
	r.stored("before the snapshot", r.e, 2, map[string]uint64{"a": 2})
}

// The rows of a requested history go as far as its head: unflushed tasks are stored first.
func TestApplyQueueIsStoredBeforeTheHistoryIsRead(t *testing.T) {
	r := newApplyRig(t)
	o := decided(2, "a", nil)
	h := shard.NewHistory(1, shard.Fence{}, nil)
	h.Conf(2, 3, []byte("change"), 5, 0)
	h.Take(2, o.Apply[0].Fence)
	o.Apply[0].History = h.Flush()
	r.m.act(o)
	got := make(chan error, 1)
	go func() {
		_, err := r.d.History(t.Context(), r.m.id)
		got <- err
	}()
	<-r.d.inbox.wake
	r.run()
	noErr(t, <-got)
	r.stored("after somebody asked", r.e, 2, map[string]uint64{"a": 2})
	if head, ok, err := r.e.HistoryHead(r.m.id); !ok || err != nil || head.Index != 2 {
		t.Errorf("the history is stored up to %d, %v, %v", head.Index, ok, err)
	}
}

// A state may be stored before the history has any row. If the process ends then, the history must
// still begin where the group does. Otherwise it could not be compared with other copies.
func TestHistoryBeginsWithTheGroup(t *testing.T) {
	r := newApplyRig(t)
	b := r.e.NewBatch()
	// A new leader's empty entry.
	entry := &raftpb.Entry{Index: new(uint64(2)), Term: new(uint64(2))}
	noErr(t, r.m.log.Stage(b, nil, []*raftpb.Entry{entry}))
	_, err := r.m.state.StageApply(b, &group.ApplyTask{Index: 2})
	noErr(t, err)
	noErr(t, b.Commit(true))
	if _, ok, err := r.e.HistoryHead(r.m.id); ok || err != nil {
		t.Fatalf("a history is stored, %v: this test holds nothing", err)
	}
	h, err := loadHistory(r.e, r.m.log, 2, shard.Fence{})
	noErr(t, err)
	if head := h.Head(); head.Origin != bootIndex || head.Since != bootIndex || head.Index != 2 {
		t.Errorf("the history begins at %d, its prints at %d, and it stands at %d", head.Since,
			head.Origin, head.Index)
	}
}

// A driver that stops stores everything first.
func TestApplyQueueIsStoredAtTheEnd(t *testing.T) {
	r := newApplyRig(t)
	r.m.act(decided(2, "a", nil))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	noErr(t, r.d.Run(ctx))
	r.stored("after the end", r.e, 2, map[string]uint64{"a": 2})
}

// Tasks stored in one batch have the same result as tasks stored one by one.
func TestTasksInOneBatchLeaveWhatEachWouldLeave(t *testing.T) {
	slowtest.Only(t)
	rng := rand.New(rand.NewPCG(7, 7))
	key := func() []byte { return fmt.Appendf(nil, "k%02d", rng.IntN(20)) }
	for round := range 200 {
		var tasks []*group.ApplyTask
		want := map[string]string{}
		skipped := 0
		for i := range 1 + rng.IntN(8) {
			task := &group.ApplyTask{Index: uint64(2 + i),
				Fence: shard.Fence{Token: 2, Seq: uint64(i)}}
			for range rng.IntN(6) {
				w := shard.Write{Key: key()}
				switch what := rng.IntN(20); {
				case what == 0 && round%4 == 0:
					w.End, w.Delete = key(), true
					maps.DeleteFunc(want, func(k, _ string) bool {
						return k >= string(w.Key) && k < string(w.End)
					})
				case what < 5:
					w.Delete = true
					delete(want, string(w.Key))
				default:
					w.Value = fmt.Append(nil, round, i, skipped)
					want[string(w.Key)] = string(w.Value)
				}
				task.Writes = append(task.Writes, w)
				skipped++
			}
			tasks = append(tasks, task)
		}
		r := newApplyRig(t)
		b := r.e.NewBatch()
		if _, err := r.m.state.StageApply(b, tasks...); err != nil {
			t.Fatal(err)
		}
		noErr(t, b.Commit(false))
		got := map[string]string{}
		noErr(t, r.m.state.Reader().Scan([]byte("k"), []byte("l"), false, func(k, v []byte) bool {
			got[string(k)] = string(v)
			return true
		}))
		if applied, fence, err := r.m.state.Load(); !maps.Equal(got, want) || err != nil ||
			applied != tasks[len(tasks)-1].Index || fence != tasks[len(tasks)-1].Fence {
			t.Fatalf("round %d: %v are stored at %d, fence %+v, %v; want %v", round, got, applied,
				fence, err, want)
		}
	}
}
