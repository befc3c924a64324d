package rewind

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

const (
	// sharedPause is the least time between the moments that this node takes for bookmarks. Each
	// stores a file and delays replies in the whole cluster.
	sharedPause = 250 * time.Millisecond
	sharedTime  = 15 * time.Second
	maxLookups  = 8 // that read the bucket at once

	// promiseSuffix follows a moment in the bookmark for the end of the session that had it. That
	// end is still to come, so the rewind stores its moment under this name.
	promiseSuffix = "-undo"
)

// bookmarks implements host.Bookmarks.
type bookmarks struct {
	s       *Service
	lookups chan struct{} // semaphore
	taking  chan struct{} // semaphore: one moment at a time

	mu   sync.Mutex
	next *sharedMoment // has not begun; nil if nobody waits
}

// sharedMoment is one moment, for all that have asked before it began.
type sharedMoment struct {
	done chan struct{}
	name string
	err  error
}

func newBookmarks(s *Service) *bookmarks {
	return &bookmarks{s: s, lookups: make(chan struct{}, maxLookups), taking: make(chan struct{}, 1)}
}

// Bookmarks returns what the host needs for the bookmarks of objects, or nil without a backup.
func (s *Service) Bookmarks() host.Bookmarks {
	if s.cfg.Backup.Bucket() == nil {
		return nil
	}
	return s.bookmarks
}

func (b *bookmarks) Current(ctx context.Context) (string, error) {
	b.mu.Lock()
	if b.next == nil {
		b.next = &sharedMoment{done: make(chan struct{})}
		go b.take(b.next)
	}
	r := b.next
	b.mu.Unlock()

	select {
	case <-r.done:
		return r.name, r.err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// take takes the moment of r. Nobody joins r once that has begun, because it might lack their
// writes.
func (b *bookmarks) take(r *sharedMoment) {
	b.taking <- struct{}{}
	defer func() { <-b.taking }()

	b.mu.Lock()
	b.next = nil
	b.mu.Unlock()

	began := time.Now()
	ctx, cancel := context.WithTimeout(b.s.ctx, sharedTime)
	defer cancel()
	if r.name, r.err = b.s.cfg.Backup.Now(ctx); r.err != nil {
		r.err = fmt.Errorf("%v; run doctor", r.err)
	}
	close(r.done)
	sleep.For(b.s.ctx, sharedPause-time.Since(began))
}

func (b *bookmarks) ForTime(ctx context.Context, id actor.ID, t time.Time) (string, error) {
	if t.Year() < 0 || t.Year() > 9999 {
		return "", fmt.Errorf("the year %d is outside the backup; pass milliseconds since 1970",
			t.Year())
	}
	return b.lookUp(ctx, id, t.UTC().Format(time.RFC3339Nano))
}

func (b *bookmarks) Plan(ctx context.Context, id actor.ID, bookmark string) (shard.Rewind, error) {
	if !backup.IsBookmark(strings.TrimSuffix(bookmark, promiseSuffix)) {
		return shard.Rewind{}, fmt.Errorf("%.60q is not a bookmark; pass a result of "+
			"getCurrentBookmark or getBookmarkForTime", bookmark)
	}

	moment, err := b.lookUp(ctx, id, bookmark)
	if err != nil {
		return shard.Rewind{}, err
	}
	now, err := b.Current(ctx)
	if err != nil {
		return shard.Rewind{}, err
	}
	return shard.Rewind{Cluster: b.s.cfg.Cluster(), Moment: moment,
		Promise: now + promiseSuffix}, nil
}

// lookUp returns the bookmark of a moment from which an object can be restored.
func (b *bookmarks) lookUp(ctx context.Context, id actor.ID, at string) (string, error) {
	select {
	case b.lookups <- struct{}{}:
		defer func() { <-b.lookups }()
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}

	p, err := b.s.findOwnPoint(ctx, id, at, time.Now())
	if err != nil {
		return "", err
	}
	return p.Bookmark, nil
}

// findOwnPoint is point in this cluster's backup. It also takes a bookmark that was promised to id.
func (s *Service) findOwnPoint(ctx context.Context, id actor.ID, at string,
	now time.Time) (*backup.Point, error) {
	at = strings.TrimSpace(at)
	if asked, ok := strings.CutSuffix(at, promiseSuffix); ok && backup.IsBookmark(asked) {
		undos, err := s.readUndos(ctx, id)
		if err != nil {
			return nil, err
		}
		undo, ok := shard.FindUndo(undos, at)
		if !ok {
			return nil, fmt.Errorf("%s undoes no restore of %v: that has not happened yet, was of "+
				"another object or cluster, or is too old; for the state when it was asked for, "+
				"use %s", at, id, asked)
		}
		at = undo
	}
	return point(ctx, s.cfg.Backup.Bucket(), s.cfg.Cluster(), id, at, now)
}

// readUndos returns an object's MetaUndos record. It reads the backup, because the node that fills
// a copy may not have the source's shard.
func (s *Service) readUndos(ctx context.Context, id actor.ID) (record []byte, _ error) {
	newest, err := s.bookmarks.Current(ctx)
	if err != nil {
		return nil, err
	}
	p, err := point(ctx, s.cfg.Backup.Bucket(), s.cfg.Cluster(), id, newest, time.Now())
	if err != nil {
		return nil, err
	}

	key := shard.MetaKey(id.Class, id.Key, shard.MetaUndos)
	only := backup.Selection{Keys: []shard.ObjectRange{shard.PrefixRange(key)},
		Shards: []ring.ShardID{ring.ShardOf(id.Class, id.Key, p.Settings.Shards)}}
	err = p.Replay(ctx, only, func(_ ring.ShardID, ws []shard.Write) error {
		for _, w := range ws {
			if bytes.Equal(w.Key, key) && !w.Delete {
				record = bytes.Clone(w.Value)
			}
		}
		return nil
	})
	return record, err
}

// abandon opens the untouched object after a failure, and reports whether it has.
//
// An operator hears of the failure, and can try again. An object cannot, so its rewind outlasts an
// outage of the backup. It ends only if it fails twice although the backup works, or there is none.
func (j *job) abandon(ctx context.Context, result transport.RewindResponse, cause error) bool {
	if j.rec.Promise == "" {
		return j.w.Abandon(j.encode(result)) == nil
	}

	if !errors.Is(cause, errNoBackup) {
		isRepeated := j.hasFailed
		if j.hasFailed = !backup.IsBucketError(cause); j.hasFailed {
			_, err := j.s.bookmarks.Current(ctx)
			j.hasFailed = err == nil
		}
		if !j.hasFailed || !isRepeated {
			return false
		}
	}
	return j.w.GiveUp(result.Error) == nil
}
