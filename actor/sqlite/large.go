package sqlite

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/cpu/limit"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// The pages of a transaction stay in memory until it commits, and then join the event's writes,
// which may outgrow a batch. Past maxPages they go to a draft first, so memory does not grow with
// them.

const (
	// maxPages is how many changed pages stay in memory. Up to there a page is stored as its
	// difference, which is often a few bytes.
	maxPages = actor.MaxBatchKeys
	// largePages is how many changed pages show that a transaction will outgrow a batch.
	largePages = actor.MaxBatchBytes / pagefile.PageSize
	// maxGrowth is what one transaction may add to twice the size of its database. An INSERT that
	// never ends would otherwise fill the disk.
	maxGrowth = 1 << 30
)

// AllowLargeChanges lifts two limits for a statement or a [DB.Batch] that changes more than a batch
// holds. Its event may run for five minutes, whatever its deadline, and the class's storage limit
// may not refuse it. It also lets Batch run VACUUM.
//
// It has no effect on a database with schema steps. Call it before the first statement.
func (db *DB) AllowLargeChanges() { db.large.allowed = len(db.steps) == 0 }

// largeChanges is the state of AllowLargeChanges. It is guarded by DB.mu.
type largeChanges struct {
	allowed bool
	folding bool // a task is queued
	paused  bool // the last task has met an open script
}

// change is the pagefile.Store of an object's engine. It sees to transactions that grow large.
type change struct {
	db    *DB
	draft *draft // nil unless the open transaction has one
	// spoiled says that a large transaction was rolled back. The engine must be closed, because its
	// cache may have pages that the journal could not restore.
	spoiled bool
}

// Page implements pagefile.Store.
func (c *change) Page(ctx context.Context, key string) ([]byte, bool, error) {
	if c.draft != nil {
		return c.draft.Page(ctx, key)
	}
	return c.db.store.Page(ctx, key)
}

// WritePages implements pagefile.Store.
func (c *change) WritePages(ctx context.Context, entries []actor.Entry) error {
	if c.draft != nil {
		return c.draft.WritePages(ctx, entries)
	}
	return c.db.store.write(ctx, entries, c.db.large.allowed)
}

// makeRoom comes before SQLite writes a page of f.
func (c *change) makeRoom(f *file) {
	if f.Dirty() == largePages {
		f.beginLargeStatement()
	}
	if f.Dirty() >= maxPages {
		c.beginDraft(f)
	}
}

// beginLargeStatement asks for more time, for the event and for the running statement.
func (f *file) beginLargeStatement() {
	f.change.db.host.BeginOvertime(f.Context)
	if limited, ok := f.Context.(limit.Context); ok && f.endLarge == nil {
		f.endLarge = limited.BeginLargeStatement()
	}
}

// endStatement comes after each statement, so that the next one does not inherit its time.
func (f *file) endStatement() {
	if f.endLarge != nil {
		f.endLarge()
		f.endLarge = nil
	}
}

// inOvertime reports whether a statement goes on although its deadline has passed.
func (c *change) inOvertime(ctx context.Context) bool {
	return c != nil && c.db.large.allowed && c.db.host.InOvertime(ctx)
}

func (c *change) beginDraft(f *file) {
	c.draft = newDraft(&c.db.store)
	f.maxSize = 2*f.StoredSize() + maxGrowth
}

// commit follows the last Flush of a transaction, which has returned err.
func (c *change) commit(f *file, err error) error {
	// A draft can still get a larger bound, or make the host sync before it.
	if c.draft == nil && errors.Is(err, actor.ErrBatchTooLarge) && c.db.large.allowed {
		c.beginDraft(f)
		_, err = f.Flush()
	}
	if c.draft == nil || err != nil {
		return err
	}

	err = c.db.commitChange(context.WithoutCancel(f.Context), c.draft)
	c.dropDraft(f)
	c.spoiled = err != nil
	return err
}

// dropDraft ends the draft of a transaction, if it has one.
func (c *change) dropDraft(f *file) {
	if c.draft != nil {
		_ = c.draft.spill.Close() // nothing reads it again
		c.draft, c.spoiled, f.maxSize = nil, true, 0
	}
}

// commitChange adds the draft of a transaction to the event's writes.
func (db *DB) commitChange(ctx context.Context, d *draft) error {
	defer db.host.Untimed(ctx)()

	head, _, err := db.store.Page(ctx, pagefile.HeadKey)
	if err == nil {
		err = d.fill(ctx, db.store.template)
	}
	if err != nil {
		return err
	}

	size := pagefile.SizeOf(head)
	err = db.writeDraft(ctx, d, 2*size, func(entries []actor.Entry) error {
		if !db.large.allowed && pagefile.SizeOf(d.head) > size {
			return db.host.WritePages(ctx, entries)
		}
		return db.host.WritePagesOver(ctx, entries, db.large.allowed) // see store.write
	})
	if err == nil {
		db.store.template = nil
	}
	return err
}

// writeDraft passes all pages of a draft to write, which adds them to the event's writes. The event
// may write extra bytes beyond its usual bound.
func (db *DB) writeDraft(ctx context.Context, d *draft, extra int64,
	write func([]actor.Entry) error) error {
	return db.host.WriteWhole(ctx, int(d.size()), int(extra), func() error {
		return d.each(ctx, db.host, write)
	})
}

var errGrowth = &Error{Code: Full, cause: actor.ErrBatchTooLarge,
	Message: fmt.Sprintf("cannot add more than %d GiB and the database's own size in one "+
		"transaction; insert fewer rows at a time", maxGrowth>>30)}
