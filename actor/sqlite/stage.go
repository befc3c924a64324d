package sqlite

import (
	"cmp"
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// While a member of the cluster runs a version before 0.5.0, no event may outgrow a batch. A large
// change is then stored as those versions do it: its pages are staged beside the batch, and only
// the new head joins that. fold.go moves them to their place.

// maxStages bounds the staged changes between two folds. Each stages the pages of the earlier ones
// again, so a loop over them would take quadratic time and space.
const maxStages = 8

// mayStage reports whether a transaction that does not fit can be staged.
func (db *DB) mayStage() bool { return db.large.allowed && db.large.stages < maxStages }

// stageChange stages the draft of a transaction.
func (db *DB) stageChange(ctx context.Context, d *draft, shortTimes bool) error {
	switch {
	case !db.mayStage():
		return errTooManyPages
	case seam.FindDisk(ctx).IsShort() && len(d.written) > pagefile.StagedPages:
		return errNoRoomToStage // staging would be refused, even for a DELETE
	}

	err := db.stageOrWrite(ctx, d, shortTimes, !seam.FindDisk(ctx).IsShort())
	if err == nil {
		db.large.stages++
		db.foldLater()
	}
	return err
}

// stageOrWrite stages a draft, or puts it into the event's batch. If the way that it tries first
// has no room, it takes the other.
func (db *DB) stageOrWrite(ctx context.Context, d *draft, shortTimes, stageFirst bool,
	also ...actor.Entry) error {
	write := func() error {
		if len(d.written) > actor.MaxBatchKeys {
			return actor.ErrBatchTooLarge
		}
		entries, err := d.entries(ctx)
		if err != nil {
			return err
		}
		return db.host.WritePagesOver(ctx, entries, true)
	}

	stage := func() error {
		f := pagefile.New(ctx, unlimited{db.host})
		f.ShortTimes = shortTimes
		next, err := d.file(ctx)
		if err = cmp.Or(err, f.Begin()); err != nil {
			return err
		}
		wasStaged := f.Staged()
		if err = f.Replace(db.host, next, d.changed, also...); err != nil && !wasStaged {
			_ = db.host.DropScratch(ctx) // or they could keep the disk full; Open tries again
		}
		return err
	}

	first, second := write, stage
	if stageFirst {
		first, second = stage, write
	}
	if err := first(); !errors.Is(err, actor.ErrBatchTooLarge) {
		return err
	}
	return second()
}

var errNoRoomToStage = &Error{Code: Full, cause: actor.ErrBatchTooLarge,
	Message: "cannot change so much at once: " + seam.NoSpace +
		"; delete fewer rows at a time, with LIMIT"}
