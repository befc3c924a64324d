package sqlite

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/cpu/limit"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// A change that does not fit into the event's batch has changed nothing when it fails. So it can
// run again on a draft, whose pages are staged beside the batch. Only the new head joins the batch,
// and the change still commits or rolls back with the event's other writes.

const (
	// maxStages bounds the large changes between two folds. Each stages the pages of the earlier
	// ones again, so a loop over them would take quadratic time and space.
	maxStages = 8
	// maxGrowth is what one change may add to twice the size of its database. An INSERT that never
	// ends would otherwise fill the disk.
	maxGrowth = 1 << 30
	// maxDraftTime takes the place of the usual limits once a change has proved to be large. If a
	// clean-up ran out of time, each later one would have more to delete.
	maxDraftTime = 5 * time.Minute
)

// AllowLargeChanges lets [DB.Table] and [DB.Batch] change more than a batch holds, and lets Batch
// run VACUUM. Such a change runs a second time, on a temporary copy of its pages. That run may
// take five minutes, whatever its deadline, and the class's storage limit does not apply to it.
//
// If the pages of an earlier large change have not reached their final place yet, Batch first calls
// [DB.Checkpoint].
//
// It has no effect on a database with schema steps. Call it before the first statement.
func (db *DB) AllowLargeChanges() { db.large.allowed = len(db.steps) == 0 }

// largeChanges is the state of AllowLargeChanges. It is guarded by DB.mu.
type largeChanges struct {
	allowed bool
	folding bool // a task is queued
	paused  bool // the last task has met an open script
	stages  int  // since the last fold has ended
}

// oversized is the error of a change that may succeed on a draft.
type oversized struct {
	error
	position // of the statement that has failed
}

func (o *oversized) Unwrap() error { return o.error }

// markOversized returns err as an oversized, if it is one. Call it with the lock held.
func (db *DB) markOversized(ctx context.Context, e *engine, err error) error {
	// The journal is in memory, and has every page that a DELETE frees. It can overflow before the
	// batch does.
	tooLarge := errors.Is(err, actor.ErrBatchTooLarge) ||
		errors.Is(err, NoMemory) && e.file.writes && !e.file.committed
	switch {
	case !tooLarge && !e.vacuums:
		return err
	case db.deferred != nil && e.tx.open: // the transaction's earlier statements are lost
		return err
	case tooLarge && !e.vacuums && seam.FindDisk(ctx).IsShort():
		return errNoRoomToStage // staging would be refused, even for a DELETE
	}
	return &oversized{err, e.position}
}

// resumeTable goes on with the statements of [DB.Table] after one of them has failed with err.
// Those before it have taken effect, and must not run again.
func (r *result) resumeTable(err error, args []any) error {
	db, ctx := r.db, r.ctx
	for {
		o, ok := err.(*oversized)
		if !ok {
			return err
		}
		isLast, own := isBlank(o.tail), []any(nil)
		if isLast {
			own, _ = convert(args) // it has succeeded before
		}
		r.clear()
		err = db.rerun(ctx, o, db.host.MaySync(ctx),
			func(e *engine) error { return r.start(e, o.statement, own) })
		if err != nil || isLast {
			return err
		}
		r.clear()
		err = r.query(o.tail, args)
	}
}

func (r *result) clear() {
	*r = result{db: r.db, ctx: r.ctx, all: r.all, most: r.most, mayRerun: r.mayRerun}
}

// runWhole is run for a transaction, which can start over.
func (db *DB) runWhole(ctx context.Context, fn func(*engine) error) error {
	var before settings
	if db.large.allowed && len(db.settings) > 0 {
		before = maps.Clone(db.settings)
	}
	err := db.run(ctx, fn)
	o, ok := err.(*oversized)
	if !ok {
		return err
	}
	// A pragma at the end of the transaction must not hold for its beginning.
	clear(db.settings)
	maps.Copy(db.settings, before)
	return db.rerun(ctx, o, true, fn)
}

// rerun runs an oversized change again. If it may sync, it first folds the one before.
func (db *DB) rerun(ctx context.Context, o *oversized, maySync bool, fn func(*engine) error) error {
	if limited, ok := ctx.(limit.Context); ok {
		defer limited.PauseCPU()()
	}
	ctx = context.WithoutCancel(ctx)
	if maySync {
		if err := db.Checkpoint(ctx); err != nil {
			return err
		}
	}
	return db.runOnDraft(ctx, o, fn)
}

// runOnDraft is run with a draft in place of the database. If fn succeeds, the draft becomes a part
// of the event's batch.
func (db *DB) runOnDraft(ctx context.Context, o *oversized, fn func(*engine) error) error {
	if _, _, err := db.host.Page(ctx, pagefile.HeadKey); err != nil { // see run
		return err
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	switch {
	case db.dropped:
		return errDropped
	case db.large.stages == maxStages:
		db.foldLater() // the last task may have failed
		return o.error
	}
	defer db.ended.Add(1)
	defer db.host.Untimed(ctx)()
	db.close()
	d := newDraft(db.host)
	d.overflows = errors.Is(o, actor.ErrBatchTooLarge) && !errors.Is(o, errVacuum)
	defer d.spill.Close()
	session, _ := db.findSession(ctx)
	before := *session
	shortTimes, err := db.fillDraft(ctx, d, session, fn)
	if err == nil && d.head != nil { // without a head, it has only read
		err = db.commit(ctx, d, shortTimes)
	}
	if err != nil {
		*session = before
		return err
	}
	db.large.stages++
	db.foldLater()
	return nil
}

// fillDraft runs fn with an engine of its own. That has no journal, so any error spoils the draft.
func (db *DB) fillDraft(ctx context.Context, d *draft, s *session,
	fn func(*engine) error) (shortTimes bool, _ error) {
	head, _, err := db.host.Page(ctx, pagefile.HeadKey)
	if err != nil {
		return false, err
	}
	e, err := db.openEngine(ctx, d, forSteps)
	if err != nil {
		return false, err
	}
	db.engine = e // for result.end
	defer func() {
		db.engine = nil
		e.close()
	}()
	e.rules.purpose, e.session = forObject, s
	e.file.maxSize = 2*pagefile.SizeOf(head) + maxGrowth
	db.chooseTimes(e, head)
	ctx, cancel := context.WithTimeout(ctx, maxDraftTime)
	defer cancel()
	return e.shortTimes, e.use(ctx, func() error {
		if err := fn(e); err != nil {
			return err
		}
		return e.vacuumIfDue()
	})
}

var (
	errGrowth = &Error{Code: Full, Message: fmt.Sprintf("cannot add more than %d GiB and the "+
		"database's own size in one transaction; insert fewer rows at a time", maxGrowth>>30)}
	errNoRoomToStage = &Error{Code: Full, cause: actor.ErrBatchTooLarge,
		Message: "cannot change so much at once: " + seam.NoSpace +
			"; delete fewer rows at a time, with LIMIT"}
)
