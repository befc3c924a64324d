package rewind

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Backup is the node's part of the backup.
type Backup interface {
	Bucket() bucket.Bucket // nil if there is no backup
	// Now takes a moment that begins after the call, and waits until it can be restored. It tries
	// until the context ends.
	Now(context.Context) (name string, err error)
}

// Config connects a Service to its node.
type Config struct {
	Host    *host.Host
	Backup  Backup
	Cluster func() ring.ClusterID
	TempDir string      // "": the system's
	DiskLow func() bool // the disk of TempDir will soon be full
	Logger  *slog.Logger
	// ResolveVersion returns the full ID of a version of the Worker that has a class.
	ResolveVersion func(ctx context.Context, class, version string) (string, error)
	// IsDeployed brings the node to the newest deployment, and reports whether that has a version.
	IsDeployed func(ctx context.Context, class, version string) (bool, error)
	// IsWorking reports whether an object on this node has unfinished work on a version.
	IsWorking func(class, version string) bool
	// Classes returns the names of the application's classes that an error may list.
	Classes func(context.Context) []string

	Jobs   *vault.Client // has the records of the rewinds of classes
	Shards func() int    // of the cluster
	// AtOwner has the owner of a shard run Service.AnswerShard.
	AtOwner func(context.Context, *ShardRequest) (ShardResponse, error)
}

// Service runs the rewinds of one node. Its methods are safe for concurrent use.
type Service struct {
	cfg  Config
	slot chan struct{} // semaphore: one rewind of an object at a time
	// readers is a semaphore for the shards that read the backup for the rewind of a class.
	readers chan struct{}
	// writers is a semaphore for the objects that such rewinds write.
	writers chan struct{}
	// largeWriters is a semaphore for their large batches.
	largeWriters chan struct{}

	bookmarks *bookmarks

	ctx  context.Context // of the jobs; ends with Run
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu         sync.Mutex // also guards what a job reports; no other lock is taken under it
	jobs       map[jobKey]*job
	parts      map[partKey]*part
	selections map[selectionKey]*selection
	moments    map[string]*newMoment
}

// jobKey names one rewind under one token of its shard.
type jobKey struct {
	object  actor.ID
	owner   shard.Token
	cluster ring.ClusterID
	ticket  host.Ticket
}

func keyOf(id actor.ID, w *host.Rewinding, rec shard.Rewind) jobKey {
	return jobKey{id, w.Token(), rec.Cluster, host.Ticket{Token: rec.Token, Number: rec.Number}}
}

// New returns the service of a node.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, slot: make(chan struct{}, 1), jobs: map[jobKey]*job{},
		readers: make(chan struct{}, maxReaders), writers: make(chan struct{}, maxWriters),
		largeWriters: make(chan struct{}, maxLargeWriters), parts: map[partKey]*part{},
		selections: map[selectionKey]*selection{}, moments: map[string]*newMoment{}}
	s.bookmarks = newBookmarks(s)
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s
}

// Run finishes the rewinds that earlier owners have begun. When ctx ends, it ends all rewinds of
// this node and waits for them. Close the host before.
func (s *Service) Run(ctx context.Context) {
	for ctx.Err() == nil {
		closed, more := s.cfg.Host.ClosedObjects()
		var again <-chan time.Time
		for _, c := range closed {
			// After a failed read nothing announces the object again, so it would stay closed.
			if err := s.resume(c); err != nil {
				again = time.After(firstPause)
			}
		}
		select {
		case <-more:
		case <-again:
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.wg.Wait()
}

// resume continues the rewind of a closed object, unless that is in progress.
func (s *Service) resume(c host.Closed) *actor.Error {
	if c.Record.Job != "" {
		_, err := s.startPart(c.Shard, c.Record.Job)
		return err
	}
	w, err := s.cfg.Host.Rewinding(c.Shard, c.Object, c.Record)
	if err == nil {
		s.start(c.Object, w, c.Record, "")
	}
	return err
}

// keptTime is how long the result of a job stays in memory. It outlasts the job's ticket.
const keptTime = time.Minute

// start returns the job of a rewind, which it starts if there is none.
func (s *Service) start(id actor.ID, w *host.Rewinding, rec shard.Rewind, caller string) *job {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.jobs, func(_ jobKey, j *job) bool {
		return !j.ended.IsZero() && time.Since(j.ended) > keptTime
	})
	key := keyOf(id, w, rec)
	j := s.jobs[key]
	if j == nil {
		j = &job{s: s, id: id, w: w, rec: rec, caller: caller, began: time.Now(),
			done: make(chan struct{}), report: transport.RewindResponse{
				State: transport.RewindWaiting, Object: id.String(), Moment: rec.Moment}}
		if s.ctx.Err() == nil {
			s.jobs[key] = j
			s.wg.Go(j.run)
		}
	}
	return j
}

func (s *Service) find(key jobKey) *job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.jobs[key]
}

// preparing reports whether a rewind of the object has a ticket that a new one would end.
func (s *Service) preparing(id actor.ID) bool {
	s.mu.Lock()
	jobs := slices.Collect(maps.Values(s.jobs))
	s.mu.Unlock()
	return slices.ContainsFunc(jobs,
		func(j *job) bool { return j.id == id && !j.w.Lost() && j.valid() })
}

// Closed returns how far the rewinds of this node's first closed objects are.
func (s *Service) Closed(limit int) (all []transport.RewindResponse) {
	closed, _ := s.cfg.Host.ClosedObjects()
	// The thousands that belong to the rewind of a class must not hide a single one that is stuck.
	slices.SortFunc(closed, func(a, b host.Closed) int {
		return cmp.Or(strings.Compare(a.Record.Job, b.Record.Job),
			strings.Compare(a.Object.Class, b.Object.Class),
			strings.Compare(a.Object.Key, b.Object.Key))
	})
	for _, c := range closed[:min(len(closed), limit)] {
		all = append(all, s.Progress(c))
	}
	return all
}

// Progress returns how far the rewind of a closed object is.
func (s *Service) Progress(c host.Closed) transport.RewindResponse {
	out := transport.RewindResponse{State: transport.RewindWaiting, Object: c.Object.String()}
	if w, err := s.cfg.Host.Rewinding(c.Shard, c.Object, c.Record); err == nil {
		if j := s.find(keyOf(c.Object, w, c.Record)); j != nil {
			out = j.status()
		} else if p := s.findPart(partKey{c.Shard, w.Token(), c.Record.Job}); p != nil {
			out.Error = p.status().Error
		}
	}
	out.Moment, out.Undo = c.Record.Moment, s.undoOf(c.Record)
	return out
}
