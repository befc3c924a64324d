package rewind

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// shardStep is what a ShardRequest waits for. The numbers are sent between nodes.
type shardStep uint8

const (
	stepSelect shardStep = iota + 1 // the objects are counted
	stepList                        // likewise, and the response has keys
	stepRead                        // their data is in a temporary file
	stepClose                       // they are closed and settled
	stepFinish                      // they are open again
	stepDrain                       // before all others: the selected version can no longer write
)

// ShardRequest asks the owner of a shard for its part in the rewind of a class.
type ShardRequest struct {
	Shard  ring.ShardID `msgpack:"shard"`
	Step   shardStep    `msgpack:"step"`
	Job    string       `msgpack:"job"`
	Query  query        `msgpack:"query"`
	Offset int          `msgpack:"offset"` // of the first key to list
}

// ShardResponse is the response to a ShardRequest.
type ShardResponse struct {
	IsReady  bool                   `msgpack:"ready"` // the step is taken
	Token    shard.Token            `msgpack:"token"`
	HasClass bool                   `msgpack:"has_class"`
	Counts   transport.RewindCounts `msgpack:"counts"` // after the decision: only what has changed
	Keys     []string               `msgpack:"keys"`
	Left     int                    `msgpack:"left"` // objects that are still to be written
	Notes    []string               `msgpack:"notes"`
	Error    string                 `msgpack:"error"` // the owner keeps trying

	IsDeployed bool `msgpack:"deployed"` // of the selected version, for stepDrain
}

// query gives the same objects on any owner, at any time.
type query struct {
	Selection Selection `msgpack:"selection"`
	Undo      bool      `msgpack:"undo"`
	Moment    string    `msgpack:"moment"`
	Until     string    `msgpack:"until"`
}

// Authorize returns an error unless the sender of a request may rewind an object.
type Authorize func(actor.ID) error

const (
	maxReaders = 2                      // shards of a node that read the backup at once
	stepTime   = 500 * time.Millisecond // how long a response waits for its step
	listBytes  = 512 << 10              // of the keys in one response
	// selectionLife is how long a selection stays in memory, while the user reads the question.
	selectionLife = 5 * time.Minute
)

// AnswerShard answers a request at the owner of its shard. Errors of the host are an *actor.Error.
func (s *Service) AnswerShard(ctx context.Context, q *ShardRequest,
	authorize Authorize) (ShardResponse, error) {
	if q.Step == stepDrain {
		return s.pollDrained(ctx, q)
	}
	if q.Step >= stepRead {
		p, err := s.startPart(q.Shard, q.Job)
		if err != nil {
			return ShardResponse{}, err
		}
		if q.Step != stepFinish {
			p.prepareOnce(q, func() *selection { return s.startSelection(ctx, q, authorize) })
		}
		return p.poll(ctx, q.Step), nil
	}

	sel := s.startSelection(ctx, q, authorize)
	select {
	case <-sel.done:
	case <-time.After(stepTime):
		return ShardResponse{}, nil
	case <-ctx.Done():
		return ShardResponse{}, nil
	}
	out := ShardResponse{IsReady: true, HasClass: s.cfg.Host.HasClass(q.Query.Selection.Class),
		Counts: sel.counts}
	for i, size := q.Offset, 0; q.Step == stepList && i < len(sel.keys) && size < listBytes; i++ {
		out.Keys = append(out.Keys, sel.keys[i])
		size += len(sel.keys[i]) + 8
	}
	return out, sel.err
}

// selection is the result of a query in one shard. Its fields are set before done is closed.
type selection struct {
	done   chan struct{}
	keys   []string // sorted
	counts transport.RewindCounts
	err    error
}

// selectionKey has the caller, because the application has authorized the objects only for it.
type selectionKey struct {
	shard      ring.ShardID
	job        string
	query      query
	name, role string
}

// startSelection returns the selection of a request, which it starts if there is none.
func (s *Service) startSelection(ctx context.Context, q *ShardRequest,
	authorize Authorize) *selection {
	caller := actor.Caller(ctx)
	key := selectionKey{q.Shard, q.Job, q.Query, caller.Name, caller.Role}
	s.mu.Lock()
	defer s.mu.Unlock()
	if sel := s.selections[key]; sel != nil {
		return sel
	}

	sel := &selection{done: make(chan struct{})}
	if s.ctx.Err() != nil {
		return sel
	}
	s.selections[key] = sel
	s.wg.Go(func() {
		sel.err = s.fill(s.ctx, sel, key.shard, key.query, authorize)
		if s.ctx.Err() == nil { // the next owner will answer
			close(sel.done)
		}
		s.forget(selectionLife, func() { delete(s.selections, key) })
	})
	return sel
}

// forget waits for a time, or until the service ends. Then it calls drop under the lock.
func (s *Service) forget(after time.Duration, drop func()) {
	select {
	case <-time.After(after):
	case <-s.ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	drop()
}

func (s *Service) fill(ctx context.Context, sel *selection, in ring.ShardID, q query,
	authorize Authorize) error {
	changed, err := s.selectObjects(ctx, in, q)
	if err != nil {
		return err
	}
	for _, c := range changed {
		if err := authorize(actor.ID{Class: q.Selection.Class, Key: c.Key}); err != nil {
			return err
		}
	}

	for _, c := range changed {
		sel.keys = append(sel.keys, c.Key)
	}
	sel.counts = plan.Count(changed)
	return nil
}

func (s *Service) selectObjects(ctx context.Context, in ring.ShardID, q query) ([]Changed, error) {
	if err := acquire(ctx, s.readers); err != nil {
		return nil, err
	}
	defer func() { <-s.readers }()

	from, err := s.findShard(ctx, s.cfg.Cluster(), q.Moment, in)
	if err != nil {
		return nil, err
	}
	to, err := s.findShard(ctx, s.cfg.Cluster(), q.Until, in)
	if err != nil {
		return nil, err
	}
	if q.Undo {
		return selectRewound(ctx, in, from, to, q.Selection)
	}
	return s.selectChanged(ctx, in, from, to, q.Selection)
}

// findShard returns a restore point of one shard in a cluster's backup.
func (s *Service) findShard(ctx context.Context, cluster ring.ClusterID, name string,
	in ring.ShardID) (*backup.Point, error) {
	b := s.cfg.Backup.Bucket()
	if b == nil {
		return nil, errNoBackup
	}
	return findPoint(ctx, b, cluster, name, time.Now(),
		func(b *backup.Backup, ctx context.Context, w backup.When) (*backup.Point, error) {
			if cluster != s.cfg.Cluster() { // it may have another number of shards
				return b.Find(ctx, w)
			}
			return b.FindShard(ctx, w, in)
		})
}

func acquire(ctx context.Context, semaphore chan struct{}) error {
	select {
	case semaphore <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// sources has the data of many objects of a shard in one temporary file.
type sources struct {
	file    spool
	objects map[string]*source // by key
	notes   []string
}

// source is what one object had at the restore point.
type source struct {
	entries []int   // its history, in the file
	batches []batch // what remains of the entries
	last    plan.Last
	err     error // why the object cannot be rewound
}

// readSources reads the backup once for all keys, which are sorted. The caller must close the file.
func (s *Service) readSources(ctx context.Context, in ring.ShardID, rec shard.Rewind, class string,
	keys []string) (_ *sources, err error) {
	all := &sources{file: spool{dir: s.cfg.TempDir, diskLow: s.cfg.DiskLow},
		objects: make(map[string]*source, len(keys))}
	if len(keys) == 0 {
		return all, nil
	}
	if err := acquire(ctx, s.readers); err != nil {
		return nil, err
	}
	defer func() {
		<-s.readers
		if err != nil {
			all.file.close()
		}
	}()

	p, err := s.findShard(ctx, rec.Cluster, rec.Moment, in)
	if err != nil && rec.Cluster != s.cfg.Cluster() {
		return nil, fmt.Errorf("its source is in the backup of cluster %v: %w", rec.Cluster, err)
	} else if err != nil {
		return nil, err
	}
	shards := map[ring.ShardID]bool{}
	for _, key := range keys {
		all.objects[key] = new(source)
		shards[ring.ShardOf(class, key, p.Settings.Shards)] = true
	}

	var fileErr error
	c := plan.NewCopies(class, keys, func(key string, ws []shard.Write) error {
		fileErr = all.file.add(all.objects[key], ws)
		return fileErr
	})
	sel := backup.Selection{Shards: slices.Sorted(maps.Keys(shards)), Keys: c.Keys()}
	err = p.Replay(ctx, sel, func(_ ring.ShardID, ws []shard.Write) error { return c.Add(ws) })
	if sel.Keys = c.Unfolded(); err == nil && sel.Keys != nil {
		err = p.Replay(ctx, sel,
			func(_ ring.ShardID, ws []shard.Write) error { return c.AddParts(ws) })
	}
	if err != nil {
		return nil, err
	}

	for _, key := range keys {
		o := all.objects[key]
		o.last, o.err = c.End(key)
		if fileErr != nil {
			return nil, fileErr
		}
		if o.batches, err = all.file.compact(ctx, o.entries); err != nil {
			return nil, err
		}
	}
	all.notes = p.Notes
	return all, nil
}
