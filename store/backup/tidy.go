package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// ErrLost means that files are missing or cut short. The writer mends that with new bases.
var ErrLost = errors.New("the bucket has lost files")

// SetKeep changes [WriterConfig.Keep].
func (w *Writer) SetKeep(keep time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.keep = keep
}

// Tidy compares the bucket with the writer's list of bases, and deletes old files. A shard gets
// a new base if a file is gone that its newest one needs. Without that, a backup that somebody has
// deleted would go on looking sound.
//
// It stores nothing, and does not wait for Append: a full disk must be able to get room.
func (w *Writer) Tidy(ctx context.Context) error {
	w.mu.Lock()
	head := w.head
	believed := slices.Clone(w.bases)
	keep := w.keep
	landmark := w.landmark
	w.mu.Unlock()
	b, err := open(ctx, w.files)
	if err == nil && head != nil {
		err = w.refuseWrongPlace(ctx, b, landmark)
	}
	if err != nil {
		return err
	}
	if b.top.Token > w.cfg.Token || b.head != nil && b.head.Log.File.Token == w.cfg.Token &&
		b.head.Log.Writer != w.cfg.Boot {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.taken = w.errTaken(b.top)
		return w.taken
	}
	var lost error
	if head != nil {
		if lost = w.checkBases(ctx, b, head, believed); lost != nil && !errors.Is(lost, ErrLost) {
			return lost
		}
	}
	if b.head == nil {
		return nil
	}
	done, err := b.Prune(ctx, PruneOptions{Keep: keep})
	if done.Files > 0 && w.cfg.Pruned != nil {
		w.cfg.Pruned(done)
	}
	return errors.Join(lost, err)
}

// checkBases forgets the bases that no longer lead to head, and then returns ErrLost.
func (w *Writer) checkBases(ctx context.Context, b *Backup, head *header,
	believed [][]*index) error {
	// Files that are stored meanwhile do not count, and a lost newest file shows as a fault.
	b.bases = make([][]*base, len(believed))
	if err := b.follow(ctx, head); err != nil {
		return err
	}
	found, faults, err := b.soundBases(ctx)
	if err != nil {
		return err
	}
	if lost := w.forget(head.Log, believed, found); lost > 0 {
		return fmt.Errorf("%d shards need a new base snapshot, because %w: %w; let nothing but "+
			"the cluster delete there", lost, ErrLost, faults)
	}
	return nil
}

// forget drops the bases that should lead to the end of l, but do not. It returns of how many
// shards.
func (w *Writer) forget(l *log, believed [][]*index, found []*index) (lost int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for s, all := range believed {
		if slices.ContainsFunc(all, func(x *index) bool {
			return x.leadsTo(l, ring.ShardID(s)) &&
				(found[s] == nil || found[s].Start.Number < x.Start.Number)
		}) {
			lost++
			w.bases[s] = slices.DeleteFunc(slices.Clone(w.bases[s]),
				func(x *index) bool { return slices.Contains(all, x) })
		}
	}
	return lost
}

// soundBases returns for each shard the newest base that leads to the head, if the listings show
// all files of that way. Else it returns nil for the shard, and fault is one of the reasons.
func (b *Backup) soundBases(ctx context.Context) (found []*index, fault, _ error) {
	found = make([]*index, len(b.bases))
	faults := make([]error, len(b.bases))
	err := forEach(ctx, len(found), func(ctx context.Context, s int) error {
		x, newer, err := b.baseFor(ctx, b.head.Log, ring.ShardID(s), math.MaxUint64)
		if len(newer) > 0 {
			faults[s] = newer[0]
		}
		if err != nil || x == nil {
			return err
		}
		_, err = b.listParts(ctx, x)
		if x.fault != nil {
			faults[s] = x.fault
		} else {
			found[s] = x.index
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	oldest := b.head.Log.File.Number
	for _, x := range found {
		if x != nil {
			oldest = min(oldest, x.Start.Number)
		}
	}
	if err := b.markCutFiles(ctx, oldest+1); err != nil {
		return nil, nil, err
	}
	fault = bucket.ErrNotFound
	whole := b.head.Log.File.Number // the files after this one are there
	for s, x := range found {
		for x != nil && whole > x.Start.Number {
			if _, err := b.entry(ctx, b.nameOf(whole)); isFault(err) {
				found[s], faults[s], x = nil, err, nil
			} else if err != nil {
				return nil, nil, err
			} else {
				whole--
			}
		}
		if faults[s] != nil {
			fault = faults[s]
		}
	}
	return found, fault, nil
}
