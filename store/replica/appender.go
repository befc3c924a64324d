package replica

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
)

// appender is the worker that writes to disk: it makes Append tasks durable and stores what groups
// have applied. While one fsync is under way, jobs of all groups accumulate. They go into the next
// batch, with one fsync. Raft limits how much can accumulate.
type appender struct {
	engine *store.Engine
	inbox  *inbox
	synced func(time.Duration) // may be nil
	full   int                 // the bytes at which a batch takes no further job
	staged []appendJob         // driver's goroutine only

	unsynced bool // worker only: entries, terms or votes are written and not yet synced
	bytes    int  // worker only: the size of those entries

	mu      sync.Mutex
	pending []appendJob
	stopped bool
	wake    chan struct{}

	born  time.Time
	began atomic.Int64 // when the current write began, in ns since born; 0 if there is none

	appends, syncs, tasks, syncNanos atomic.Uint64

	lastSync    atomic.Int64 // how long the last write with an fsync took, in ns
	syncedBytes atomic.Int64 // of entries, since pulseLoop last took the count
}

// writing returns how long the current write has lasted, or 0 if there is none. Safe from any
// goroutine.
func (a *appender) writing() time.Duration {
	if began := a.began.Load(); began != 0 {
		return time.Since(a.born) - time.Duration(began)
	}
	return 0
}

func newAppender(e *store.Engine, b *inbox, synced func(time.Duration)) *appender {
	return &appender{engine: e, inbox: b, synced: synced, born: time.Now(),
		full: fullBatchSize(memory.ReadLimits()), wake: make(chan struct{}, 1)}
}

// fullBatchSize limits batches on a small node, at the price of more fsyncs. A batch takes several
// times its size in buffers, and Pebble keeps one above half a memtable until it is flushed.
func fullBatchSize(l memory.Limits) int {
	if !l.IsSmall() {
		return math.MaxInt
	}
	return int(l.Pool(16<<20, 1<<20))
}

// add queues a job on the driver's goroutine. submit passes the queued jobs to the worker.
func (a *appender) add(j appendJob) { a.staged = append(a.staged, j) }

func (a *appender) submit() {
	if len(a.staged) == 0 {
		return
	}
	a.mu.Lock()
	a.pending = append(a.pending, a.staged...)
	a.mu.Unlock()
	clear(a.staged)
	a.staged = a.staged[:0]
	a.signal()
}

func (a *appender) signal() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// start runs the worker. stop makes it write what is pending, and waits until it has ended.
func (a *appender) start() (stop func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.run()
	}()
	return func() {
		a.mu.Lock()
		a.stopped = true
		a.mu.Unlock()
		a.signal()
		<-done
	}
}

func (a *appender) run() {
	batch := a.engine.NewBatch()
	defer batch.Close()
	var jobs []appendJob
	for range a.wake {
		// As in the driver, let goroutines that are ready run first: their jobs then share this
		// batch and its fsync.
		runtime.Gosched()
		a.mu.Lock()
		jobs, a.pending = a.pending, jobs[:0]
		stopped := a.stopped
		a.mu.Unlock()
		for rest := jobs; len(rest) > 0; {
			n := a.write(batch, rest)
			a.inbox.appended(rest[:n])
			clear(rest[:n])
			rest = rest[n:]
		}
		if stopped {
			return
		}
	}
}

// stage adds one job to the batch.
func (j *appendJob) stage(batch *store.Batch) error {
	switch {
	case j.compactTo != 0:
		return j.m.log.Compact(batch, j.compactTo)
	case j.flushed != nil:
		return nil
	case j.msg == nil:
		return j.stageApply(batch)
	}
	if s := j.msg.GetSnapshot(); !raft.IsEmptySnap(s) {
		fence, err := group.SnapshotFence(s)
		if err == nil && j.install == nil {
			err = errors.New("a snapshot without its data")
		}
		if err != nil {
			return err
		}
		md := s.GetMetadata()
		m := StateMeta{Index: md.GetIndex(), Fence: fence, Conf: md.GetConfState()}
		if err := j.m.state.StageInstall(batch, j.m.log, j.install, m, md.GetTerm()); err != nil {
			return err
		}
		head := group.SnapshotHistory(s, fence).Head()
		batch.ReplaceHistory(j.m.id, &head)
	}
	// The commit index must go to disk with the entries that it came with. Raft uses a
	// configuration only when it is applied. Take a replica that has the end of a joint change on
	// disk, but does not know that the beginning is committed. The old voters alone could elect it,
	// beside a leader of the new voters. The simulation found this.
	var hs *raftpb.HardState
	if j.msg.Term != nil && j.msg.Commit != nil {
		hs = &raftpb.HardState{Term: j.msg.Term, Vote: j.msg.Vote, Commit: j.msg.Commit}
	}
	return j.m.log.Stage(batch, hs, j.msg.GetEntries())
}

// stageApply adds applied tasks to the batch. A configuration change must be synced before the
// group is told that it is stored. Everything else can be rebuilt from the log.
func (j *appendJob) stageApply(batch *store.Batch) (err error) {
	j.sync, err = j.m.state.StageApply(batch, j.apply...)
	if j.history != nil {
		batch.SetHistory(j.m.id, j.history)
	}
	return err
}

// write makes jobs durable, in order. A response to another replica promises that entries, term and
// vote are on disk. The commit index may be lost, because it is learned again. So an fsync is
// needed only if a response leaves while such data is not synced. A message that only brings a new
// commit index costs none. It stops at a full batch, and returns how many jobs it has written.
func (a *appender) write(batch *store.Batch, jobs []appendJob) int {
	began := time.Now()
	a.began.Store(int64(began.Sub(a.born)))
	defer a.began.Store(0)
	responds, changes := false, false
	for i := range jobs {
		j := &jobs[i]
		if err := j.stage(batch); err != nil {
			a.engine.Fatal(fmt.Errorf("%s: writing: %w", j.m.id, err))
		}
		a.unsynced = a.unsynced || j.vital()
		responds = responds || len(j.msg.GetResponses()) > 0
		changes = changes || j.sync
		for _, e := range j.msg.GetEntries() {
			a.bytes += len(e.GetData())
		}
		if batch.Len() >= a.full {
			jobs = jobs[:i+1]
			break
		}
	}
	sync := a.unsynced && responds || changes
	if err := batch.Commit(sync); err != nil {
		a.engine.Fatal(fmt.Errorf("writing the log: %w", err))
	}
	if sync {
		took := time.Since(began)
		a.syncNanos.Add(uint64(took))
		a.lastSync.Store(int64(took))
		a.syncedBytes.Add(int64(a.bytes))
		if a.synced != nil {
			a.synced(took)
		}
	}
	a.appends.Add(1)
	a.tasks.Add(uint64(len(jobs)))
	if sync {
		a.unsynced, a.bytes = false, 0
		a.syncs.Add(1)
	}
	return len(jobs)
}

// vital reports whether the job writes entries, a snapshot, or a term or vote that differs from the
// last one written.
func (j *appendJob) vital() bool {
	if j.msg == nil {
		return false
	}
	changed := false
	if j.msg.Term != nil {
		changed = j.msg.GetTerm() != j.m.writtenTerm || j.msg.GetVote() != j.m.writtenVote
		j.m.writtenTerm, j.m.writtenVote = j.msg.GetTerm(), j.msg.GetVote()
	}
	return changed || len(j.msg.GetEntries()) > 0 || !raft.IsEmptySnap(j.msg.GetSnapshot())
}
