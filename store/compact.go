package store

import (
	"errors"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// compactionPoll is how often a refused compaction is retried. It is also retried whenever another
// compaction ends.
const compactionPoll = 100 * time.Millisecond

// compactions schedules compactions. It allows as many at once as Pebble's own scheduler, whose
// ticker never stops. This one polls only while a refused compaction waits, so it does not wake an
// idle node.
type compactions struct {
	db   pebble.DBForCompaction // set before any other call
	poke chan struct{}          // a compaction may be allowed now; capacity 1
	stop chan struct{}
	done chan struct{}

	isResting func() bool // see diskGuard.compactionEnd

	mu      sync.Mutex
	running int
	opening bool // pebble.Open has not returned yet
	over    bool
}

func newCompactions() *compactions {
	return &compactions{
		poke: make(chan struct{}, 1),
		stop: make(chan struct{}),
		done: make(chan struct{}),

		isResting: func() bool { return false },
	}
}

// openDatabase calls pebble.Open and allows no compaction before that has returned. When Open
// fails, Pebble frees what a compaction in the background still uses. The process would panic, and
// the error would be lost.
func openDatabase(e *Engine, o *pebble.Options) (err error) {
	c := newCompactions()
	c.opening = true
	c.isResting = e.disk.isResting
	o.Experimental.CompactionScheduler = c
	if e.db, err = pebble.Open(e.fs.PathJoin(e.dir, dirDatabase), o); err != nil {
		e.db = nil
		if c.db != nil {
			c.Unregister()
		}
		return err
	}
	if err := e.checkBlobs(); err != nil && !e.isSalvage {
		err, e.db = errors.Join(err, e.db.Close()), nil
		return err
	}
	e.space.opened, _ = dbOf(e).EstimateDiskUsage([]byte{spaceState}, lastKeyOf(spaceState))
	c.mu.Lock()
	c.opening = false
	c.mu.Unlock()
	c.UpdateGetAllowedWithoutPermission()
	return nil
}

// Register implements pebble.CompactionScheduler.
func (c *compactions) Register(_ int, db pebble.DBForCompaction) {
	c.db = db
	go c.run()
}

// Unregister implements pebble.CompactionScheduler. It returns when no more compactions can start.
func (c *compactions) Unregister() {
	c.mu.Lock()
	c.over = true
	c.mu.Unlock()
	close(c.stop)
	<-c.done
}

// TrySchedule implements pebble.CompactionScheduler.
func (c *compactions) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if c.reserve() {
		return true, c
	}
	c.UpdateGetAllowedWithoutPermission()
	return false, nil
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler.
func (c *compactions) UpdateGetAllowedWithoutPermission() {
	select {
	case c.poke <- struct{}{}:
	default:
	}
}

// reserve reserves a slot for a compaction, and reports whether one was free.
func (c *compactions) reserve() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opening || c.over || c.isResting() || c.running >= c.db.GetAllowedWithoutPermission() {
		return false
	}
	c.running++
	return true
}

func (c *compactions) release() {
	c.mu.Lock()
	c.running--
	c.mu.Unlock()
}

// run starts waiting compactions when it is poked, and polls while one has to wait.
func (c *compactions) run() {
	defer close(c.done)
	t := time.NewTimer(compactionPoll)
	t.Stop()
	for {
		select {
		case <-c.poke:
		case <-t.C:
		case <-c.stop:
			t.Stop()
			return
		}
		if c.grant() {
			t.Reset(compactionPoll)
		}
	}
}

// grant starts the waiting compactions that fit, and reports whether one still waits.
func (c *compactions) grant() (waiting bool) {
	for {
		if waiting, _ := c.db.GetWaitingCompaction(); !waiting {
			return false
		}
		if !c.reserve() {
			return true
		}
		if !c.db.Schedule(c) {
			c.release()
			return false
		}
	}
}

// Started, MeasureCPU, CumulativeStats and Done implement pebble.CompactionGrantHandle.
func (c *compactions) Started()                                          {}
func (c *compactions) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (c *compactions) CumulativeStats(pebble.CompactionGrantHandleStats) {}

func (c *compactions) Done() {
	c.release()
	c.UpdateGetAllowedWithoutPermission()
}
