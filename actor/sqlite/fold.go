package sqlite

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

func (db *DB) foldLaterIfStaged(ctx context.Context) error {
	f := pagefile.New(ctx, db.host)
	err := f.Begin()
	if err == nil && f.Staged() {
		db.foldLater()
	}
	return err
}

// fold moves all staged pages to their own names.
func (db *DB) fold(ctx context.Context) (err error) {
	for more := true; more && err == nil; {
		more, err = db.foldPart(ctx)
	}
	return err
}

// foldPart moves one batch of staged pages, and reports whether there are more.
func (db *DB) foldPart(ctx context.Context) (more bool, _ error) {
	f := pagefile.New(ctx, unlimited{db.host})
	if err := f.Begin(); err != nil {
		return false, err
	}
	if !f.Staged() {
		return false, nil
	}

	storage := db.state.Storage()
	if err := storage.Sync(ctx); err != nil { // the event's own writes may fill the batch
		return false, err
	}
	// It removes as many pages as it writes. A refusal would reset the object at each activation,
	// and DELETE gives no space back while pages are staged.
	seam.FindDisk(ctx).NoteDeletion()
	if err := f.Fold(); err != nil {
		return false, err
	}
	if err := storage.Sync(ctx); err != nil || f.Staged() {
		return true, err
	}
	return false, db.host.DropScratch(ctx)
}

// foldLater folds in tasks, one batch each, so that calls are served in between. Call it with the
// lock held.
func (db *DB) foldLater() {
	if !db.large.folding {
		db.large.folding = true
		db.state.WaitUntil(db.continueFold)
	}
}

func (db *DB) continueFold(ctx context.Context) error {
	_, _, err := db.host.Page(ctx, pagefile.HeadKey) // before the lock: see run
	db.mu.Lock()
	defer db.mu.Unlock()
	defer db.ended.Add(1)
	db.large.folding = false
	select {
	case <-db.host.Moving(): // a hand-over waits for tasks, and the next owner can go on
		return nil
	default:
	}
	// A new head would make an open script or query fail. Staged pages serve as they are.
	db.large.paused = db.script != nil || db.reading != nil && db.reading.cursor != nil
	if err != nil || db.dropped || db.script != nil || db.reading != nil {
		return err
	}
	more, err := db.foldPart(ctx)
	switch {
	case errors.Is(err, actor.ErrMoved): // the next owner goes on
		return nil
	case more && err == nil:
		db.foldLater()
	}
	return err
}

// resumeFold goes on with a fold that has yielded to a script or a cursor. Call it with the lock
// held.
func (db *DB) resumeFold() {
	if db.large.paused && !db.dropped {
		db.large.paused = false
		db.foldLater()
	}
}

// tidy deals with what an earlier activation has left of a large change.
func (db *DB) tidy(ctx context.Context, f *pagefile.File) error {
	switch {
	case f.Staged():
		db.foldLater()
	case f.Size() > 0: // its owner may have died while it staged them
		return db.host.DropScratch(ctx)
	}
	return nil
}
