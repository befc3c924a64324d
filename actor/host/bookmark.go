package host

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// An object's code restores a bookmark by storing the record of a rewind. Only the owner's memory
// says that the session which has asked may continue. So however that session ends, even by a
// crash, the object is closed before any other begins. The batch that opens it removes the record,
// and no rewind copies one, so the restore happens once.

// Bookmarks names the restore points of the cluster's backup.
type Bookmarks interface {
	// Current returns a bookmark that has every write which was applied before the call.
	Current(context.Context) (string, error)
	// ForTime returns the last bookmark that is not after a time.
	ForTime(context.Context, actor.ID, time.Time) (string, error)
	// Plan checks a bookmark, and returns the Cluster, Moment and Promise of a rewind to it.
	Plan(ctx context.Context, id actor.ID, bookmark string) (shard.Rewind, error)
}

// restores is what an owner remembers of the rewinds that objects have asked for.
type restores struct {
	sessions  sync.Map // by actor.ID, the *instance that has asked, until its session ends
	failures  sync.Map // by actor.ID, why its restore was given up, until an event has said so
	hasFailed atomic.Bool
}

// bookmarkTime bounds the wait for the backup. It is shorter than a critical section may be.
const bookmarkTime = 20 * time.Second

var (
	errNoBookmarks = errors.New("there is no backup; start all nodes, or `ringfence up`, with " +
		"--backup URL (dev and the console's previews have none)")
	errBookmarksTooNew = errors.New("some members of the cluster run an older version; upgrade " +
		"all nodes first")
	errRestoring = fmt.Errorf("%w: it is being restored to a bookmark", errClosed)
)

// askBackup makes the object's writes durable, and calls ask. The event keeps the turn. Otherwise a
// bookmark would have what other events have written since the call.
func (b *instance) askBackup(ctx context.Context, what string,
	ask func(context.Context, Bookmarks) (string, error)) (bookmark string, err error) {
	defer func() {
		if _, ofHost := err.(*actor.Error); err != nil && !ofHost {
			err = fmt.Errorf("cannot %s: %v", what, err)
		}
	}()

	var backup Bookmarks
	if find := b.s.h.opts.Bookmarks; find != nil {
		backup = find()
	}
	if backup == nil {
		return "", errNoBookmarks
	} else if !b.s.h.opts.isUpgraded() {
		return "", errBookmarksTooNew
	}

	r, wait, err := b.pushAll(ctx)
	if err == nil {
		err = b.settled(ctx, r, wait)
	}
	if err != nil {
		return "", err
	}

	defer r.regainCPU()
	// Not the event's context: the requests are the node's, and not those of the object's caller.
	limited, cancel := context.WithTimeout(b.s.h.posting, bookmarkTime)
	defer cancel()
	if bookmark, err = ask(limited, backup); err != nil && limited.Err() != nil {
		err = fmt.Errorf("the backup does not answer (%v); run doctor", err)
	}
	if lost := b.standing(r); lost != nil { // the next owner may have written meanwhile
		return "", lost
	}
	return bookmark, err
}

// CurrentBookmark implements seam.Script.
func (b *instance) CurrentBookmark(ctx context.Context) (string, error) {
	return b.askBackup(ctx, "get a bookmark",
		func(ctx context.Context, backup Bookmarks) (string, error) { return backup.Current(ctx) })
}

// BookmarkForTime implements seam.Script.
func (b *instance) BookmarkForTime(ctx context.Context, t time.Time) (string, error) {
	return b.askBackup(ctx, "get a bookmark for that time",
		func(ctx context.Context, backup Bookmarks) (string, error) {
			return backup.ForTime(ctx, b.root(), t)
		})
}

// RestoreNextSession arranges that the object is rewound when this session ends. It returns a
// bookmark for the state at that end. A later call in the same session replaces the earlier one.
func (b *instance) RestoreNextSession(ctx context.Context, bookmark string) (string, error) {
	if err := b.refuseNested("restore a bookmark"); err != nil {
		return "", err
	}
	return b.askBackup(ctx, "restore the bookmark",
		func(ctx context.Context, backup Bookmarks) (string, error) {
			rec, err := backup.Plan(ctx, b.id(), bookmark)
			if err != nil {
				return "", err
			}
			rec.Version = b.workerVersion()
			return b.storeRestore(rec)
		})
}

// storeRestore stores the record of a rewind that begins when this session ends.
func (b *instance) storeRestore(rec shard.Rewind) (promise string, _ error) {
	s, id := b.s, b.id()
	w, failed := s.h.Rewinding(s.lease.Shard(), id, rec)
	if failed != nil {
		return "", failed
	} else if w.s != s {
		return "", b.resetError()
	} else if s.gaugeSpace() == shard.SpaceShort { // the object would be emptied, and stay closed
		return "", errors.New("the disks are short of space; run doctor")
	}

	err := s.noteDurably(id, func() ([]shard.Write, error) {
		old, has := s.closed.get(id)
		switch {
		case b.act.IsGone():
			return nil, b.resetError()
		case has && s.findSession(id, old) != b:
			return nil, errors.New("the object is being rewound already")
		case has:
			rec.Promise = old.Promise // it names the end of the same session
		}

		// The ticket only names the rewind. One for id would end that of an operator.
		t := w.book.Issue(actor.ID{}, s.h.clock(), 0)
		rec.Token, rec.Number = t.Token, t.Number
		s.restores.sessions.Store(id, b) // before the record, which would close the object
		return []shard.Write{w.recordWrite(&rec)}, nil
	}, func() { b.flags.Or(restoresNext) })
	if !b.has(restoresNext) {
		s.restores.sessions.CompareAndDelete(id, b)
	}
	if e, ok := err.(*actor.Error); ok && e.Outcome == actor.DidNotRun {
		err = b.resetError() // the lease has ended, and the record may be stored
	}
	return rec.Promise, err
}

// findSession returns the instance that may continue although its object has the record, or nil.
func (s *ownedShard) findSession(id actor.ID, rec shard.Rewind) *instance {
	if !rec.IsPending() {
		return nil
	}
	found, _ := s.restores.sessions.Load(id)
	b, _ := found.(*instance)
	return b
}

// isClosed reports whether a rewind bars this activation's events.
func (b *instance) isClosed() bool {
	rec, closed := b.s.closed.get(b.id())
	return closed && b.s.findSession(b.id(), rec) != b
}

// endSession lets the rewind begin that this activation has asked for, if any.
func (b *instance) endSession() {
	if b.has(restoresNext) && b.s.restores.sessions.CompareAndDelete(b.id(), b) {
		b.s.h.signalClosed()
	}
}

// BeginSession comes before a script is constructed. New code or a new isolate begins a session
// within the same activation. After an error the event must end with it, and is sent again.
func (b *instance) BeginSession(ctx context.Context) error {
	if !b.has(restoresNext) {
		return nil
	}

	b.endSession()
	if !b.isClosed() { // an operator has cancelled the restore
		return nil
	}
	if r, ok := ctx.Value(runKey{}).(*run); ok {
		r.noteRefusal()
	}
	return errOvertakes
}

// refuseClosed returns the error for a call of a closed object. If the object has asked for the
// rewind, the caller's client sends the call again until its deadline, as during a hand-over. It
// cannot wait in the mailbox, which the batches of the rewind must pass.
func (s *ownedShard) refuseClosed(id actor.ID) *actor.Error {
	if rec, ok := s.closed.get(id); ok && rec.Promise == "" {
		return closedError(id)
	}
	return s.h.elsewhere(id, "the object is being restored to a bookmark; if this persists, run "+
		"doctor").WithCause(errRestoring)
}

// keepPromise adds the write to ws that gives the promised bookmark its restore point.
func (w *Rewinding) keepPromise(ws []shard.Write, undo string) ([]shard.Write, error) {
	if w.rec.Promise == "" {
		return ws, nil
	}

	key := shard.MetaKey(w.id.Class, w.id.Key, shard.MetaUndos)
	old, _, err := w.s.lease.Get(key)
	value := shard.AddUndo(old, shard.Rewind{Promise: w.rec.Promise, Undo: undo})
	return append(ws, shard.Write{Key: key, Value: value}), err
}

// GiveUp is Abandon for a rewind that the object has asked for. Its next event fails with the
// cause. Otherwise its callers would take the old data for the restored.
func (w *Rewinding) GiveUp(cause string) error {
	w.s.restores.failures.Store(w.id, cause)
	w.s.restores.hasFailed.Store(true)
	err := w.Abandon(nil)
	if err != nil {
		w.s.restores.failures.Delete(w.id)
	}
	return err
}

// takeRestoreFailure returns an error once after GiveUp.
func (r *run) takeRestoreFailure() error {
	if !r.s.restores.hasFailed.Load() {
		return nil
	}
	if cause, ok := r.s.restores.failures.LoadAndDelete(r.Object); ok {
		return refused(actor.CodeConstructor, r.Object,
			"cannot restore the bookmark: %s; the object keeps its data", cause)
	}
	return nil
}
