package host

import (
	"time"

	"github.com/ringfence/ringfence/actor/host/internal/claim"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	// After backupStep bytes, a large event asks whether the backup keeps up. Replicas keep only so
	// much log for the bucket, and the event would otherwise tear a gap into the backup.
	backupStep = 4 << 20
	backupPoll = 100 * time.Millisecond
	// After backupPatience the bucket counts as dead, and no event waits until it has caught up.
	backupPatience = 2 * time.Minute

	// A batch waits up to storePatience for the node's flush. Otherwise the event would fill all
	// memtables, which takes memory and then stops the writes of every shard.
	storePatience, storePoll = 250 * time.Millisecond, 5 * time.Millisecond

	// shortRate is how many bytes a second a large event writes while the disks are short. A fold
	// cannot be refused, so it must leave the replicas time to free the parts that it has removed.
	shortRate = 4 << 20
)

// feed submits the batches of a large event one by one, as fast as links, disks and the backup
// take them.
type feed struct {
	r       *run
	claim   *claim.Claim // nil for the fold of an interrupted event
	orphan  *parts.Stage // set if that event was a nested activation's
	unasked int          // bytes since the last look at the backup
	isOpen  bool         // it has submitted a batch, and not finished a fold since
}

// store submits a batch, and waits until it is applied.
func (f *feed) store(ws []shard.Write) error {
	r, bytes := f.r, measureBatch(ws)
	f.unasked += bytes
	if f.unasked >= backupStep {
		f.unasked = 0
		f.awaitBackup()
	}
	if (spacing{r}).IsShort() {
		time.Sleep(time.Duration(bytes) * time.Second / shortRate)
	}

	f.awaitStore()
	r.paceBatch(bytes, nil)
	if f.claim != nil {
		r.s.h.withClaims(func(*claim.Queue) { f.claim.NoteStored(uint64(bytes)) })
	}

	f.isOpen = true
	if f.orphan != nil {
		return r.s.foldOrphan(*f.orphan, ws)
	}
	return r.store(ws)
}

// fold applies the parts that read returns, and opens the object.
func (f *feed) fold(stage parts.Stage, read func(from []byte) ([]shard.Write, error)) error {
	for from := []byte(nil); ; {
		ws, err := read(from)
		if err != nil {
			return err
		}
		if ws == nil {
			err = f.store(stage.Finish())
			f.isOpen = err != nil
			return err
		}

		from = parts.After(ws)
		ws, err = stage.Fold(ws, f.r.s.work.office.Origin())
		if err == nil {
			err = f.store(ws)
		}
		if err != nil {
			return err
		}
	}
}

func (f *feed) awaitStore() {
	lags := f.r.s.h.opts.StoreLags
	for began := time.Now(); lags != nil && lags() && time.Since(began) < storePatience; {
		time.Sleep(storePoll)
	}
}

func (f *feed) awaitBackup() {
	s, h := f.r.s, f.r.s.h
	if h.opts.BackupLags == nil {
		return
	}

	for began := time.Now(); h.opts.BackupLags(h.posting); time.Sleep(backupPoll) {
		if time.Since(began) >= backupPatience && !h.bucketIsDead.Swap(true) {
			h.log.Warn("the backup does not keep up with a large event",
				"effect", "the event continues, and the backup may get a gap",
				"advice", "run doctor", "object", f.r.root())
		}

		s.mu.Lock()
		why := s.t.Broken(&f.r.Event)
		s.mu.Unlock()
		if why != 0 || h.bucketIsDead.Load() {
			return
		}
	}
	h.bucketIsDead.Store(false)
}
