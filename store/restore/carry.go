package restore

import (
	"bytes"
	"context"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
)

// Carry names a stored value whose later changes a restore must not undo, such as the list of
// revoked tokens.
type Carry struct {
	Key []byte // in an object's storage
	// Merge returns the value for the new cluster, or nil to keep the restored one, and notes for the
	// report. later has the values at the newest restore points. isCurrent is false if the old
	// cluster may have had a newer value than all of those.
	Merge func(restored []byte, later [][]byte, isCurrent bool) (_ []byte, notes []string, _ error)
}

func (c *Carry) shardIn(shards int) ring.ShardID {
	class, key, _, _ := shard.ParseObject(c.Key)
	return ring.ShardOf(string(class), string(key), shards)
}

// see updates value if w changes it.
func (c *Carry) see(w shard.Write, value *[]byte) {
	if c != nil && bytes.Equal(w.Key, c.Key) {
		*value = bytes.Clone(w.Value)
	}
}

// carry merges the later values of Config.Carry into the restored one.
func (r *run) carry(ctx context.Context, l *loader, restored []byte) error {
	if r.Carry == nil {
		return nil
	}
	later, isCurrent, err := r.readLater(ctx)
	if err != nil {
		return err
	}

	merged, notes, err := r.Carry.Merge(restored, later, isCurrent)
	r.report.Notes = append(r.report.Notes, notes...)
	if err != nil || merged == nil || r.DryRun {
		return err
	}
	return l.write(r.Carry.shardIn(l.Shards), shard.Write{Key: r.Carry.Key, Value: merged})
}

// readLater returns the values at the newest restore points of the old cluster, and of a cluster
// that has taken its place. Damaged files are no error, because they may be the reason for
// restoring an earlier state.
func (r *run) readLater(ctx context.Context) (later [][]byte, isCurrent bool, _ error) {
	switch {
	case len(r.Survivors) > 0:
		return nil, r.report.Shards[r.Carry.shardIn(len(r.report.Shards))].State == Complete, nil
	case r.Offline:
		return nil, false, nil
	case r.At == backup.When{} && r.Cluster == "": // the newest state has been restored
		return nil, r.backup == nil || !r.backup.HoldsCopies(), nil
	}

	source, err := ring.ParseClusterID(r.report.Cluster)
	if err != nil {
		return nil, false, err
	}
	clusters := []ring.ClusterID{source}
	search, cancel := context.WithTimeout(ctx, warningTime)
	defer cancel()
	st, err := backup.FindStanding(search, r.Bucket, source, time.Time{}, time.Time{})
	isCurrent = err == nil
	if successor, err := ring.ParseClusterID(st.Newer); err == nil && !st.RanBeside {
		clusters = append(clusters, successor)
	}

	for _, id := range clusters {
		value, isCopy, err := r.readNewest(ctx, id)
		if backup.IsBucketError(err) || ctx.Err() != nil {
			return nil, false, err
		} else if err == nil {
			later = append(later, value)
		}
		isCurrent = isCurrent && err == nil && !isCopy
	}
	return later, isCurrent, nil
}

// readNewest returns the value at the newest restore point of a cluster. isCopy reports an archive.
func (r *run) readNewest(ctx context.Context, id ring.ClusterID) (value []byte, isCopy bool,
	_ error) {
	b, err := backup.Open(ctx, r.Bucket, id)
	if err != nil {
		return nil, false, err
	}
	class, key, _, _ := shard.ParseObject(r.Carry.Key)
	p, err := b.FindObject(ctx, backup.When{}, string(class), string(key))
	if err != nil {
		return nil, false, err
	}

	sel := backup.Selection{Shards: []ring.ShardID{r.Carry.shardIn(p.Settings.Shards)},
		Keys: []shard.ObjectRange{shard.PrefixRange(r.Carry.Key)}}
	err = p.Replay(ctx, sel, func(_ ring.ShardID, ws []shard.Write) error {
		for _, w := range ws {
			r.Carry.see(w, &value)
		}
		return nil
	})
	return value, b.HoldsCopies(), err
}
