package store

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	// refusalMemory is how long Disk reports a refusal. Senders ask again every few seconds.
	refusalMemory = 15 * time.Second
	// countedKeys is how many keys Frozen.EstimateSize reads at most.
	countedKeys = 4096
)

// ErrSnapshotTooLarge means that the disk has no room for a snapshot. Asking AdmitInstall again
// costs little.
var ErrSnapshotTooLarge = errors.New("cannot store a snapshot: the disk has too little room; " +
	"delete data, or enlarge the disk")

// admissions shares the disk's room among the incoming snapshots.
type admissions struct {
	refused atomic.Pointer[time.Time] // the last refusal

	mu       sync.Mutex // held briefly, and with no other lock inside
	plans    map[ring.GroupID]installPlan
	expected map[ring.GroupID]uint64 // the bytes that each admitted snapshot has yet to write
}

func (a *admissions) admit(g ring.GroupID, size, room uint64) (o installOffer, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.plans == nil {
		a.plans = make(map[ring.GroupID]installPlan)
		a.expected = make(map[ring.GroupID]uint64)
	}

	for _, bytes := range a.expected {
		room -= min(room, bytes)
	}
	o = installOffer{size: size, room: room, isAlone: len(a.expected) == 0}
	p := a.plans[g]
	ok = p.admit(time.Now(), o)
	a.plans[g] = p
	if ok {
		a.expected[g] = size
	}
	return o, ok
}

func (a *admissions) noteWritten(g ring.GroupID, bytes uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if left, ok := a.expected[g]; ok {
		a.expected[g] = left - min(left, bytes)
	}
}

func (a *admissions) noteFailure(g ring.GroupID, o installOffer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p, ok := a.plans[g]; ok {
		p.noteFailure(time.Now(), o)
		a.plans[g] = p
	}
}

func (a *admissions) noteEnd(g ring.GroupID, isInstalled bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.expected, g)
	if isInstalled {
		delete(a.plans, g)
	}
}

func (a *admissions) isRefusing() bool {
	at := a.refused.Load()
	return at != nil && time.Since(*at) < refusalMemory
}

// AdmitInstall is NewInstall for a snapshot of about size bytes, or of an unknown size if that is
// 0. It returns ErrSnapshotTooLarge if the snapshot is unlikely to fit.
func (e *Engine) AdmitInstall(g ring.GroupID, size uint64) (*Install, error) {
	i, err := e.NewInstall(g)
	if err != nil {
		return nil, err
	}

	offer, ok := e.space.admissions.admit(g, size, e.installRoom())
	if !ok {
		i.end(false) // nothing is written yet
		return nil, e.refuseInstall(g, size)
	}
	i.offer = offer
	return i, nil
}

// refuseInstall logs the first of a series of refusals.
func (e *Engine) refuseInstall(g ring.GroupID, size uint64) error {
	a := &e.space.admissions
	if !a.isRefusing() {
		e.log.Warn("the disk has no room for a snapshot", "effect", "its replica stays behind",
			"advice", "delete data, or enlarge the disk",
			"dir", e.dir, "group", g, "estimate", size, "free", e.Disk().Free)
	}
	a.refused.Store(new(time.Now()))
	return ErrSnapshotTooLarge
}

// installRoom returns the free bytes that snapshots may take.
func (e *Engine) installRoom() uint64 {
	d := e.Disk()
	if d.Total == 0 {
		return math.MaxInt64
	}
	return d.Free - min(d.Free, max(e.space.floor.Load(), leastReserve))
}

// makeRoom returns ErrSnapshotTooLarge if the disk cannot take the batch.
//
// The rule: the disk always has room to flush what a snapshot has put into the WAL. A flush that
// finds none ends the process. The pressure does not suffice, because a fast sender outruns its
// measurements.
func (i *Install) makeRoom() error {
	e := i.e
	room := e.installRoom()
	if room >= roomyBytes {
		return nil
	}
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()

	need := 2 * uint64(i.batch.Len()) // in the WAL, and in a table
	// The WAL counts twice, because compactions and the ballast take room meanwhile.
	if room >= need+2*dbOf(e).Metrics().WAL.Size {
		return nil
	}
	if i.hasWritten {
		if err := e.replaceWALs(context.Background()); err != nil {
			return err
		}
	}
	if e.installRoom() >= need {
		return nil
	}

	e.space.admissions.noteFailure(i.g, i.offer)
	return e.refuseInstall(i.g, i.offer.size)
}

// EstimateSize returns about how many bytes of disk the state takes. It leaves out what is not
// flushed yet, and may miss large values in the tables at both ends.
func (f *Frozen) EstimateSize() (uint64, error) {
	if err := f.enter(); err != nil {
		return 0, err
	}
	defer f.e.gate.leave()

	prefix := appendDataPrefix(nil, f.g, f.gen)
	estimate, err := dbOf(f.e).EstimateDiskUsage(prefix, shard.PrefixEnd(prefix))
	if err != nil {
		return 0, err
	}

	// Pebble counts whole blocks, so a state of few keys gets its neighbours' large values too.
	it, err := newDataIter(snapshotOf(f), prefix, nil, nil)
	if err != nil {
		return 0, err
	}
	var size uint64
	more := it.First()
	for keys := 0; more && keys < countedKeys && size < estimate; keys++ {
		value := it.LazyValue()
		size += uint64(len(it.Key()) + value.Len())
		more = it.Next()
	}
	if !more {
		estimate = min(estimate, size)
	}
	return estimate, it.Close()
}
