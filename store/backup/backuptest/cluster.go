package backuptest

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// pageBytes is where a page of a base ends.
const pageBytes = 1 << 20

// State is the data of one shard.
type State map[string][]byte

// Apply applies writes, in order.
func (s State) Apply(ws []shard.Write) {
	for _, w := range ws {
		switch {
		case w.IsRange():
			maps.DeleteFunc(s, func(key string, _ []byte) bool { return w.Removes([]byte(key)) })
		case w.Delete:
			delete(s, string(w.Key))
		default:
			s[string(w.Key)] = w.Value
		}
	}
}

// Cluster is the source of a backup. One goroutine uses it.
type Cluster struct {
	ID     ring.ClusterID
	States []State       // by shard
	Ahead  time.Duration // of its clock
	Every  time.Duration // between its restore points; counts from ChangeWriter on
	Origin backup.Origin // counts until the first restore point

	t      testing.TB
	bucket bucket.Bucket
	token  shard.Token
	writer *backup.Writer
	packer backup.Packer
	logs   []log
}

// log is the entries of a shard that the backup lacks.
type log struct {
	first   uint64 // the index before them
	entries [][]shard.Write
	keys    []string // of the base that is being read, sorted
}

func (l *log) last() uint64 { return l.first + uint64(len(l.entries)) }

// New returns an empty cluster whose ID begins with a byte.
func New(t testing.TB, b bucket.Bucket, id byte, shards int) *Cluster {
	c := &Cluster{ID: ring.ClusterID{id}, Origin: backup.Origin{Empty: true}, t: t, bucket: b}
	for range shards {
		c.States, c.logs = append(c.States, State{}), append(c.logs, log{first: 1})
	}
	c.ChangeWriter()
	return c
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// ChangeWriter starts the writer of the next token.
func (c *Cluster) ChangeWriter() {
	c.token++
	var err error
	c.writer, err = backup.NewWriter(c.t.Context(), backup.WriterConfig{
		Bucket: c.bucket, Token: c.token, Boot: ring.BootID(c.token), Source: (*source)(c),
		Settings: backup.Settings{Cluster: c.ID, Shards: len(c.States), Replicas: 3, Timing: "lan"},
		Failed:   func(err error) { c.t.Log("the writer:", err) },
		Every:    c.Every,
		Gap:      func(ring.ShardID, error) {},
		Origin:   func() *backup.Origin { return new(c.Origin) },
	})
	c.must(err)
}

// ChangeBucket is ChangeWriter with another view of the same files, such as one with other keys.
func (c *Cluster) ChangeBucket(b bucket.Bucket) {
	c.bucket = b
	c.ChangeWriter()
}

// Commit applies one entry in the shard of an object.
func (c *Cluster) Commit(class, key string, ws ...shard.Write) {
	c.CommitTo(ring.ShardOf(class, key, len(c.States)), ws...)
}

// CommitTo applies one entry in a shard.
func (c *Cluster) CommitTo(s ring.ShardID, ws ...shard.Write) {
	c.States[s].Apply(ws)
	c.logs[s].entries = append(c.logs[s].entries, ws)
}

// Tear loses the entries of a shard since the last restore point, so that the backup has a gap.
func (c *Cluster) Tear(s ring.ShardID) { c.logs[s] = log{first: c.logs[s].last() + 1} }

// StoreLog stores a restore point, but no base that it may need. It returns the bookmark.
func (c *Cluster) StoreLog() string {
	c.t.Helper()
	r := backup.Round{Positions: map[ring.ShardID]shard.Position{}, IsMoment: true, Force: true,
		Time: time.Now().Add(c.Ahead)}
	for s := range c.logs {
		r.Positions[ring.ShardID(s)] = shard.Position{Index: c.logs[s].last()}
	}
	_, err := c.writer.Append(c.t.Context(), r)
	c.must(err)

	for s := range c.logs {
		c.logs[s] = log{first: c.logs[s].last()}
	}
	return c.writer.State().Bookmark
}

// StorePoint stores a restore point that can be restored, and returns its bookmark.
func (c *Cluster) StorePoint() string {
	c.t.Helper()
	bookmark := c.StoreLog()
	due := c.writer.Due()
	if len(due) == 0 {
		return bookmark
	}

	for _, s := range due {
		c.must(c.writer.StoreBase(c.t.Context(), s))
	}
	return c.StoreLog()
}

// StoreFull is StorePoint with new bases for all shards.
func (c *Cluster) StoreFull() string {
	c.t.Helper()
	c.writer.Full()
	return c.StorePoint()
}

// source implements backup.Source.
type source Cluster

func (c *source) ReadLog(_ context.Context, s ring.ShardID, from shard.Position,
	to uint64) (backup.Packed, shard.Position, error) {
	l := &c.logs[s]
	if from.Index < l.first {
		return backup.Packed{}, from, backup.ErrGap
	}

	var ws []shard.Write
	for size := 0; from.Index < to && size < pageBytes; from.Index++ {
		for _, w := range l.entries[from.Index-l.first] {
			ws, size = append(ws, w), size+shard.WriteSize(&w)
		}
	}
	p, err := c.packer.Pack(ws)
	return p, from, err
}

func (c *source) ReadPage(_ context.Context, s ring.ShardID, after []byte,
	_ uint64) (p backup.Page, err error) {
	l := &c.logs[s]
	if len(after) == 0 {
		l.keys = slices.Sorted(maps.Keys(c.States[s]))
	}

	var ws []shard.Write
	for size := 0; len(l.keys) > 0 && size < pageBytes; l.keys = l.keys[1:] {
		w := shard.Write{Key: []byte(l.keys[0]), Value: c.States[s][l.keys[0]]}
		ws, size = append(ws, w), size+shard.WriteSize(&w)
		p.First, p.Last = ws[0].Key, w.Key
	}
	p.Index, p.More = l.last(), len(l.keys) > 0
	p.Packed, err = c.packer.Pack(ws)
	return p, err
}
