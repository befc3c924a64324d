package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

var (
	errNoBackup = errors.New("the object's owner has no backup, " + withoutBackup)
	errNoMoment = errors.New("a rewind needs a restore point; give its name, a time, or a " +
		"duration such as 10m")
)

// point returns a moment of an object in a cluster's backup. A relative time counts from now.
func point(ctx context.Context, b bucket.Bucket, cluster ring.ClusterID, id actor.ID, at string,
	now time.Time) (*backup.Point, error) {
	return findPoint(ctx, b, cluster, at, now,
		func(b *backup.Backup, ctx context.Context, w backup.When) (*backup.Point, error) {
			return b.FindObject(ctx, w, id.Class, id.Key)
		})
}

// findPoint is point with one of the backup's Find methods.
func findPoint(ctx context.Context, b bucket.Bucket, cluster ring.ClusterID, at string,
	now time.Time, find func(*backup.Backup, context.Context, backup.When) (*backup.Point, error),
) (*backup.Point, error) {
	if at = strings.TrimSpace(at); at == "" || at == "end" {
		return nil, errNoMoment
	}
	when, err := backup.ParseWhen(at, now)
	if err != nil {
		return nil, err
	}
	opened, err := backup.Open(ctx, b, cluster)
	if err != nil {
		return nil, err
	}
	p, err := find(opened, ctx, when)
	if err == nil && !p.IsMoment {
		err = errNoMoment
	}
	return p, err
}

// findMoment ends before ctx does, so that the sender learns that the bucket is to blame.
func (s *Service) findMoment(ctx context.Context, object, at string,
	now time.Time) (*backup.Point, error) {
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)*3/4)
		defer cancel()
	}
	var from actor.ID
	from.Class, from.Key, _ = strings.Cut(object, "/")
	p, err := s.findOwnPoint(ctx, from, at, now)
	switch {
	case err == nil:
		return p, nil
	case ctx.Err() != nil:
		err = transport.Refuse(transport.CodeBusy, "the bucket does not answer; run doctor")
	}
	return nil, err
}

// read copies the source into a temporary file, which the caller must close.
func (j *job) read(ctx context.Context) (_ *spool, _ *source, err error) {
	j.progress(transport.RewindReading, 0, 0)
	b := j.s.cfg.Backup.Bucket()
	switch {
	case j.rec.Moment == "":
		return nil, nil, errors.New("its record cannot be read: it may come from a newer version")
	case b == nil:
		return nil, nil, errNoBackup
	}
	file := &spool{dir: j.s.cfg.TempDir, diskLow: j.s.cfg.DiskLow}
	defer func() {
		if err != nil {
			file.close()
		}
	}()
	from := actor.ID{Class: j.id.Class, Key: cmp.Or(j.rec.From, j.id.Key)}
	p, err := point(ctx, b, j.rec.Cluster, from, j.rec.Moment, time.Now())
	if err != nil {
		if j.rec.Cluster != j.s.cfg.Cluster() {
			err = fmt.Errorf("its source is in the backup of cluster %v: %w", j.rec.Cluster, err)
		}
		return nil, nil, err
	}
	o := new(source)
	c := plan.NewCopy(from, j.id, func(ws []shard.Write) error { return file.add(o, ws) })
	// A cluster that was restored meanwhile may have another number of shards.
	in := ring.ShardOf(from.Class, from.Key, p.Settings.Shards)
	err = p.Replay(ctx, backup.Selection{Shards: []ring.ShardID{in}, Keys: c.Keys(),
		Progress: func(done, total int64) { j.progress(transport.RewindReading, done, total) }},
		func(_ ring.ShardID, ws []shard.Write) error { return c.Add(ws) })
	if keys := c.Unfolded(); err == nil && keys != nil {
		err = p.Replay(ctx, backup.Selection{Shards: []ring.ShardID{in}, Keys: keys},
			func(_ ring.ShardID, ws []shard.Write) error { return c.AddParts(ws) })
	}
	if err != nil {
		return nil, nil, err
	}
	j.update(func(r *transport.RewindResponse) { r.Notes = p.Notes })
	if o.last, err = c.End(); err != nil {
		return nil, nil, err
	}
	if o.batches, err = file.compact(ctx, o.entries); err != nil {
		return nil, nil, err
	}
	return file, o, nil
}

// withoutBackup must not suggest that a new backup could undo what has happened.
const withoutBackup = "and only writes made during one can be undone; start all nodes with " +
	"--backup to protect future writes"
