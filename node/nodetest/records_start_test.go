package nodetest

import (
	"errors"
	"log/slog"
	"maps"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
)

// StartSmall starts one node with two shards. Its backup goes into b, unless that is nil.
func StartSmall(t *testing.T, b bucket.Bucket, classes ...actor.Class) *Cluster {
	t.Helper()
	c := &Cluster{t: t, classes: classes, bucket: b}
	c.form(1, 2)
	return c
}

// StoreOn returns the options of a small, silent database on a disk.
func StoreOn(disk vfs.FS) store.Options {
	return store.Options{FS: disk, MemTableBytes: memTableBytes, CacheBytes: cacheBytes,
		Logger: slog.New(slog.DiscardHandler)}
}

// ReadShard returns all keys and values of an object's shard. It reads a copy of the disk of node
// 0, so it depends on no code that decides what an object consists of.
func (c *Cluster) ReadShard(id actor.ID) map[string]string {
	c.t.Helper()
	m := c.running(0)
	e, err := store.OpenReadOnly(m.cfg.Data, StoreOn(m.disk.CrashClone(vfs.CrashCloneCfg{})))
	if err != nil {
		c.t.Fatal(err)
	}
	state := map[string]string{}
	s, err := replica.OpenSurvivor(e, c.shard(id.Class, id.Key).Group())
	if err == nil {
		err = s.Replay(func(ws []shard.Write) error {
			for _, w := range ws {
				if w.Delete {
					maps.DeleteFunc(state, func(k, _ string) bool { return w.Removes([]byte(k)) })
				} else {
					state[string(w.Key)] = string(w.Value)
				}
			}
			return nil
		})
	}
	if err := errors.Join(err, e.Close()); err != nil {
		c.t.Fatal(err)
	}
	return state
}

// EditShard stops the only node, writes into an object's shard on its disk, and starts it with a
// class and a bucket. The writes are in no log, so only a new bucket gets them.
func (c *Cluster) EditShard(id actor.ID, class actor.Class, b bucket.Bucket, ws ...shard.Write) {
	c.t.Helper()
	m, g := c.running(0), c.shard(id.Class, id.Key).Group()
	c.Stop(0)
	e, err := store.Open(m.cfg.Data, StoreOn(m.fs()))
	if err != nil {
		c.t.Fatal(err)
	}
	batch := e.NewBatch()
	batch.ApplyWrites(g, ws)
	if err := errors.Join(batch.Commit(true), batch.Close(), e.Close()); err != nil {
		c.t.Fatal(err)
	}
	c.classes, c.bucket = []actor.Class{class}, b
	c.Restart(0)
}
