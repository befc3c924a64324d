package backup

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
)

// Groups are the Raft groups of this node: see replica.Driver.
type Groups interface {
	Hint(ring.GroupID) (replica.Hint, bool)
	Positions(context.Context) (map[ring.ShardID]shard.Position, error)
	Mark(context.Context, replica.Round, time.Duration) (map[ring.ShardID]shard.Position, error)
	Lift(context.Context, replica.Round) ([]ring.ShardID, time.Duration, error)
	HoldLimit() time.Duration
	ReadLog(ctx context.Context, s ring.ShardID, from shard.Position, to uint64,
		maxBytes int) ([]shard.Write, shard.Position, error)
	ReadPage(ctx context.Context, s ring.ShardID, after []byte, atLeast uint64,
		maxBytes int) (ws []shard.Write, index uint64, more bool, err error)
	KeepLogs(stored []uint64)
	LogsFill(context.Context) bool
}

// Peers are the other nodes: see peers.Peers.
type Peers interface {
	AskOften(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)
	AskUrgently(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)
	Throttle(ctx context.Context, bytes int) error
}

// Config configures a Service.
type Config struct {
	Node   ring.NodeID
	Boot   ring.BootID
	Bucket bucket.Bucket // nil: this node answers a writer, but runs none
	Every  time.Duration
	Keep   time.Duration // 0: nothing is deleted
	Ring   func() *ring.Ring
	Logger *slog.Logger

	Off   bool // --backup none
	Plain bool // --backup-key-file none

	Succession Succession
}

// Cluster is what a Service needs once its node belongs to a cluster.
type Cluster struct {
	Settings backup.Settings
	Groups   Groups
	Peers    Peers
	Origin   backup.Origin // zero unless this node is a founder

	// WasEncrypted is the data directory's copy of memory.Encrypted, and NoteEncrypted updates it.
	// A restore passes it on, whereas the system shard begins anew.
	WasEncrypted  bool
	NoteEncrypted func(bool) error
}

// Service is the backup's part of one node. Its methods are safe for concurrent use.
type Service struct {
	cfg      Config
	packer   backup.Packer
	requests map[string]handler
	leases   chan shard.Lease // the newest news of Lead
	ignored  sync.Map         // the IDs of successors that were logged as ignored
	beat     atomic.Int64     // when WatchSuccessors last saw the process run, in Unix milliseconds
	holds    atomic.Int64     // counts the calls of holdWork
	workHold atomic.Int64     // the number of the one that is in force, or 0

	mu      sync.Mutex
	cluster *Cluster    // nil before Run
	writer  *writer     // nil unless this node runs it
	token   shard.Token // of the newest writer that was heard
	taken   time.Time   // of the newest moment that can be restored; at first, the node's start
	file    string      // the newest log file
	ended   string      // see memory.findEnded
	phase   phase
	status  ops.BackupStatus
}

// New returns the Service of a node.
func New(cfg Config) *Service {
	b := &Service{cfg: cfg, leases: make(chan shard.Lease, 1), taken: time.Now(), phase: serving}
	b.requests = b.allRequests()
	return b
}

// Bucket returns the bucket, or nil without --backup.
func (b *Service) Bucket() bucket.Bucket { return b.cfg.Bucket }

// Status returns what this node knows of the backup, or nil without --backup.
func (b *Service) Status() *ops.BackupStatus {
	if b.cfg.Bucket == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	st := b.status
	st.URL, st.Writer = b.cfg.Bucket.String(), b.writer != nil
	st.EverySeconds, st.KeepSeconds = b.cfg.Every.Seconds(), b.cfg.Keep.Seconds()
	st.Keys = backup.KeysOf(b.cfg.Bucket).String()
	st.AgeSeconds = time.Since(b.taken).Seconds()
	return &st
}

func (b *Service) update(change func(*ops.BackupStatus)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change(&b.status)
}

// restorable notes that a moment can be restored, which stands for the cluster as it was at a time.
func (b *Service) restorable(name string, taken time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.status.Newest == "" || taken.After(b.taken) {
		b.taken, b.status.Newest = taken, name
	}
}

// Lead is told the lease of the system shard when this node gets it, and nil when it has ended. It
// never blocks. One goroutine calls it.
func (b *Service) Lead(l shard.Lease) {
	select {
	case <-b.leases:
	default:
	}
	b.leases <- l
}

// Run works until ctx ends.
func (b *Service) Run(ctx context.Context, c Cluster) {
	b.mu.Lock()
	b.cluster = &c
	b.mu.Unlock()
	if b.cfg.Bucket == nil {
		b.followLeases(ctx, &c, b.startReminder)
		return
	}
	ctx = backup.WithoutRetries(ctx) // doctor must hear of trouble at once
	if warning := bucket.Warning(b.cfg.Bucket); warning != "" {
		b.cfg.Logger.Warn(warning)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { b.watch(ctx) })
	wg.Go(func() { b.relieveLogs(ctx, c.Groups) })
	if keep := b.cfg.Keep; keep > 0 && keep < time.Hour {
		b.cfg.Logger.Warn("--backup-keep is below an hour; m means minutes, and a month is 30d",
			"keep", keep, "effect", "older restore points are deleted")
	}
	b.followLeases(ctx, &c, b.startWriter)
}

// followLeases runs a task for each tenure of the system shard, until ctx ends.
func (b *Service) followLeases(ctx context.Context, c *Cluster,
	start func(context.Context, *Cluster, shard.Lease) (stop func())) {
	stop := func() {}
	defer func() { stop() }()
	for {
		select {
		case <-ctx.Done():
			return
		case l := <-b.leases:
			stop()
			if l != nil {
				stop = start(ctx, c, l)
			}
		}
	}
}

// startWriter returns the function that ends the writer and waits for it.
func (b *Service) startWriter(ctx context.Context, c *Cluster, l shard.Lease) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	w := newWriter(b, c, l)
	b.update(func(*ops.BackupStatus) { b.writer = w })
	go w.run(ctx)
	return func() {
		cancel()
		<-w.ended
		b.update(func(st *ops.BackupStatus) { st.Key, st.Locked, st.Ambiguous = "", "", "" })
		b.update(func(st *ops.BackupStatus) {
			b.writer = nil
			st.Stuck = ""
			st.Foreign = ""
			st.Gone = ""
			st.Untidy = ""
			st.Rivals = ""
			st.RivalsChecked = false
			st.Unreplaced = ""
		})
	}
}

// relieveLogs asks for a round when the log that this node keeps for the backup is half full.
// Otherwise a long --backup-every would tear a gap although the bucket works.
func (b *Service) relieveLogs(ctx context.Context, g Groups) {
	for sleep.For(ctx, 250*time.Millisecond) == nil {
		if g.LogsFill(ctx) {
			asking, cancel := context.WithTimeout(ctx, firstPatience)
			_, _ = b.Now(asking) // the writer reports its own errors
			cancel()
		}
	}
}

// watchEvery is how often a node looks for the newest file.
const watchEvery = time.Minute

// watch finds out whether this node's URL leads to the writer's files. If it does not, as with a
// directory that is not shared, the backup would fall into two parts when the writer moves here.
func (b *Service) watch(ctx context.Context) {
	for pause := 5 * time.Second; sleep.For(ctx, pause) == nil; {
		b.mu.Lock()
		file := b.file
		b.mu.Unlock()
		if file == "" {
			continue
		}
		pause = watchEvery
		var why string
		if err := backup.Sees(ctx, b.cfg.Bucket, file); err != nil {
			why = err.Error()
		}
		b.update(func(st *ops.BackupStatus) { st.Unseen = why })
	}
}
