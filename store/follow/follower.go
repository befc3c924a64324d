package follow

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// Sink is the state that a Follower keeps. A crash may undo its latest calls, but only from the
// end, and none before a Commit.
type Sink interface {
	// Select returns the writes that Apply is to get, or refuses one. It has no effect. Only what
	// it returns reaches the local disk.
	Select(ws []shard.Write) ([]shard.Write, error)
	// Reset removes everything, and prepares for a cluster with these settings.
	Reset(ctx context.Context, from backup.Settings) error
	// Clear removes all that came from some shards of that cluster.
	Clear(ctx context.Context, shards []ring.ShardID) error
	// Apply applies writes of one shard, in order.
	Apply(ctx context.Context, s ring.ShardID, ws []shard.Write) error
	// Commit stores the position for [Open], and makes all durable.
	Commit(position []byte) error
}

// Source says where a round leads.
type Source struct {
	Bucket bucket.Bucket
	// Cluster is how the cluster's ID begins. By default it is the cluster that was followed so far,
	// or else the only one.
	Cluster  string
	At       backup.When             // not the end of the backup, which is no restore point
	Progress func(done, total int64) // in bytes of files; may be nil
}

// Round is what a call of [Follower.Advance] has done.
type Round struct {
	Moved    bool // the sink is at another restore point
	Reloaded int  // shards that were read from their bases
	Notes    []string
}

// Follower brings a Sink from one restore point to the next. One goroutine uses it.
type Follower struct {
	sink  Sink
	spool spool
	mark  backup.Mark
}

// Open returns the follower of a sink, and completes a round that was interrupted. position is what
// the sink's last Commit has stored, or empty. The caller must have dir to itself.
func Open(ctx context.Context, fs vfs.FS, dir string, sink Sink,
	position []byte) (*Follower, error) {
	mark, err := DecodePosition(position)
	if err != nil {
		return nil, err
	}

	f := &Follower{sink: sink, spool: spool{fs, dir}, mark: mark}
	return f, f.settle(ctx)
}

// DecodePosition returns the restore point of a position. It is zero for an empty position.
func DecodePosition(position []byte) (m backup.Mark, _ error) {
	if len(position) == 0 {
		return m, nil
	}
	if err := msgpack.Unmarshal(position, &m); err != nil || len(m.Bytes) != m.Settings.Shards {
		return m, fmt.Errorf("cannot read the position in the backup: %w", shard.ErrUnknownRecord)
	}
	return m, nil
}

// Mark returns the restore point at which the sink is. It is zero before the first round. After an
// error of Advance, the sink may be within the next round.
func (f *Follower) Mark() backup.Mark { return f.mark }

// IsPassing reports whether an error of Advance may end without an operator, as an outage does.
func IsPassing(err error) bool {
	return backup.IsBucketError(err) || backup.IsEarly(err) || errors.Is(err, backup.ErrBehind)
}

// Advance runs one round.
func (f *Follower) Advance(ctx context.Context, src Source) (Round, error) {
	if err := f.settle(ctx); err != nil {
		return Round{}, err
	}

	cluster := f.mark.Settings.Cluster
	if f.mark.IsZero() || !backup.Selects(src.Cluster, src.At, cluster) {
		return f.reload(ctx, src, src.Cluster)
	}

	p, err := backup.FindSince(ctx, src.Bucket, &f.mark, src.At)
	if p == nil || err != nil {
		return Round{}, err
	}
	r, err := f.take(ctx, src, p)
	if errors.Is(err, backup.ErrBroken) {
		note := fmt.Sprintf("all is read again, because %v", err)
		r, err = f.reload(ctx, src, cluster.String())
		r.Notes = append(r.Notes, note)
	}
	return r, err
}

// reload runs a round that reads all shards from their bases.
func (f *Follower) reload(ctx context.Context, src Source, cluster string) (Round, error) {
	b, err := backup.ChooseAt(ctx, src.Bucket, cluster, src.At)
	if err != nil {
		return Round{}, err
	}
	p, err := b.Find(ctx, src.At)
	if err != nil {
		return Round{}, err
	}
	if !p.IsMoment {
		return Round{}, errors.New("cannot follow to the end of the backup: it is not a restore " +
			"point; leave --at out")
	}
	return f.take(ctx, src, p)
}

// take brings the sink to a point.
func (f *Follower) take(ctx context.Context, src Source, p *backup.Point) (Round, error) {
	h := head{From: f.mark, To: p.Mark(), Reloaded: p.Reloaded()}
	download := func(use applyFunc) error {
		return p.Replay(ctx, backup.Selection{Progress: src.Progress},
			func(s ring.ShardID, ws []shard.Write) error {
				ws, err := f.sink.Select(ws)
				if err != nil {
					return fmt.Errorf("cannot follow shard %d: %w", s, err)
				}
				if len(ws) == 0 {
					return nil
				}
				return use(s, ws)
			})
	}

	var err error
	if f.mark.IsZero() {
		err = f.apply(ctx, &h, download)
	} else if err = f.spool.write(&h, download); err == nil {
		err = f.settle(ctx)
	}
	if err != nil {
		return Round{}, err
	}
	if f.mark.IsZero() {
		return Round{}, fmt.Errorf("cannot read back what was written to %s: %w; check the disk",
			f.spool.dir, errDamaged)
	}
	return Round{Moved: true, Reloaded: len(h.Reloaded), Notes: p.Notes}, nil
}

// settle applies the spool, if there is one, and removes it.
func (f *Follower) settle(ctx context.Context) error {
	err := f.spool.read(func(h *head, replay func(applyFunc) error) error {
		if f.mark.IsZero() || h.From.Hash != f.mark.Hash {
			return nil // it was committed before its removal was lost
		}
		return f.apply(ctx, h, replay)
	})

	// The sink may have half of the round, and nobody knows which. So it has no restore point.
	if errors.Is(err, errDamaged) {
		f.mark = backup.Mark{}
		err = f.sink.Commit(nil)
	}
	if err != nil {
		return err
	}
	return f.spool.remove()
}

// apply gives the sink a round, and commits it.
func (f *Follower) apply(ctx context.Context, h *head, replay func(applyFunc) error) (err error) {
	switch len(h.Reloaded) {
	case 0:
	case h.To.Settings.Shards:
		err = f.sink.Reset(ctx, h.To.Settings)
	default:
		err = f.sink.Clear(ctx, h.Reloaded)
	}
	if err != nil {
		return err
	}

	err = replay(func(s ring.ShardID, ws []shard.Write) error { return f.sink.Apply(ctx, s, ws) })
	if err != nil {
		return err
	}

	position, err := msgpack.Marshal(&h.To)
	if err != nil {
		return err
	}
	if err := f.sink.Commit(position); err != nil {
		return err
	}
	f.mark = h.To
	return nil
}
