package backup

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

type state map[string]string

func (s state) apply(ws []shard.Write) {
	for _, w := range ws {
		maps.DeleteFunc(s, func(k, _ string) bool { return w.Removes([]byte(k)) })
		if !w.Delete {
			s[string(w.Key)] = string(w.Value)
		}
	}
}

// model is a cluster that remembers every state of each shard. It is the Source of its writers.
type model struct {
	t      testing.TB
	bucket *bucket.Memory
	rand   *rand.Rand
	packer Packer
	keep   time.Duration

	logs   [][][]shard.Write // by shard and index
	states [][]state
	lost   []uint64 // by shard: no replica has the entries up to this index
	onPage func()   // runs between the pages of a base

	now, nodesAhead, bucketAhead time.Duration
	token                        shard.Token
	w                            *Writer
	moments                      []taken

	mu     sync.Mutex
	errors []error
	gaps   int
}

// taken is a moment that a writer has stored.
type taken struct {
	Moment
	when       time.Duration // by the true clock
	at         []uint64
	restorable bool // the writer has said so
}

var (
	epoch        = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	modelCluster = ring.ClusterID{1}
)

const modelShards = 3

func newModel(t testing.TB, seed uint64, keep time.Duration) *model {
	m := &model{t: t, bucket: bucket.NewMemory(), rand: rand.New(rand.NewPCG(seed, 1)), keep: keep,
		lost: make([]uint64, modelShards)}
	m.bucket.Now = func() time.Time { return epoch.Add(m.now + m.bucketAhead) }
	for range modelShards {
		m.logs, m.states = append(m.logs, make([][]shard.Write, 2)),
			append(m.states, []state{{}, {}})
	}
	m.w = m.newWriter()
	return m
}

func (m *model) config() WriterConfig {
	return WriterConfig{Bucket: m.bucket, Token: m.token, Boot: ring.BootID(m.token), Source: m,
		Keep: m.keep, Settings: Settings{modelCluster, modelShards, 3, "lan"},
		Failed: func(err error) { m.mu.Lock(); m.errors = append(m.errors, err); m.mu.Unlock() },
		Gap:    func(ring.ShardID, error) { m.gaps++ }}
}

func (m *model) newWriter() *Writer {
	m.token++
	w, err := NewWriter(m.t.Context(), m.config())
	m.must(err)
	return w
}

func (m *model) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *model) last(s int) uint64 { return uint64(len(m.logs[s]) - 1) }

func positionAt(index uint64) shard.Position {
	return shard.Position{Index: index, Fence: shard.Fence{Token: 1, Seq: index}}
}

// write commits n random entries.
func (m *model) write(n int) {
	for range n {
		s, k := m.rand.IntN(modelShards), byte('a'+m.rand.IntN(12))
		w := shard.Write{Key: []byte{k}, Value: fmt.Append(nil, "value ", m.rand.Uint32())}
		switch m.rand.IntN(12) {
		case 0:
			w = shard.Write{Key: w.Key, End: []byte{k + 3}, Delete: true}
		case 1, 2:
			w = shard.Write{Key: w.Key, Delete: true}
		}
		m.commit(s, w)
	}
}

func (m *model) commit(s int, ws ...shard.Write) {
	next := maps.Clone(m.states[s][m.last(s)])
	next.apply(ws)
	m.logs[s], m.states[s] = append(m.logs[s], ws), append(m.states[s], next)
}

func (m *model) ReadLog(_ context.Context, s ring.ShardID, from shard.Position,
	to uint64) (Packed, shard.Position, error) {
	if from.Index < m.lost[s] {
		return Packed{}, from, ErrGap
	}
	to = min(to, from.Index+4)
	p, err := m.packer.Pack(slices.Concat(m.logs[s][from.Index+1 : to+1]...))
	return p, positionAt(to), err
}

// ReadPage reads a replica that is up to date, or as far behind as it may be.
func (m *model) ReadPage(_ context.Context, s ring.ShardID, after []byte,
	atLeast uint64) (p Page, err error) {
	if m.onPage != nil {
		m.onPage()
	}
	p.Index = m.last(int(s))
	if m.rand.IntN(2) == 0 {
		p.Index = max(atLeast, p.Index-min(p.Index, 8))
	}
	var ws []shard.Write
	data := m.states[s][p.Index]
	for _, k := range slices.Sorted(maps.Keys(data)) {
		if bytes.Compare([]byte(k), after) <= 0 {
			continue
		}
		if p.More = len(ws) == 3; p.More {
			break
		}
		ws = append(ws, shard.Write{Key: []byte(k), Value: []byte(data[k])})
		p.First, p.Last = ws[0].Key, []byte(k)
	}
	p.Packed, err = m.packer.Pack(ws)
	return p, err
}

// round lets a writer store all that is committed, some time later.
func (m *model) round(w *Writer, after time.Duration, isMoment bool) {
	m.t.Helper()
	m.now += after
	m.must(m.tryRound(m.t.Context(), w, isMoment))
}

func (m *model) tryRound(ctx context.Context, w *Writer, isMoment bool) error {
	r := Round{Positions: map[ring.ShardID]shard.Position{}, IsMoment: isMoment, Force: true,
		Time: epoch.Add(m.now + m.nodesAhead)}
	var at []uint64
	for s := range modelShards {
		at, r.Positions[ring.ShardID(s)] = append(at, m.last(s)), positionAt(m.last(s))
	}
	reached, err := w.Append(ctx, r)
	st := w.State()
	if reached {
		m.moments = append(m.moments, taken{st.Moment, m.now, at, st.Lacking == 0 && w == m.w})
	}
	return err
}

func (m *model) storeBases(w *Writer) {
	m.t.Helper()
	for _, s := range w.Due() {
		m.must(w.StoreBase(m.t.Context(), s))
	}
}

func (m *model) open() *Backup {
	m.t.Helper()
	b, err := Choose(m.t.Context(), m.bucket, "")
	m.must(err)
	return b
}

// restore returns the state of each shard at a point.
func restore(ctx context.Context, b *Backup, w When) (*Point, []state, error) {
	p, err := b.Find(ctx, w)
	if err != nil {
		return nil, nil, err
	}
	got := []state{{}, {}, {}}
	return p, got, p.Replay(ctx, Selection{}, func(s ring.ShardID, ws []shard.Write) error {
		got[s].apply(ws)
		return nil
	})
}

// differs compares restored states with the model's at the positions of a point.
func (m *model) differs(p *Point, got []state) error {
	for s, at := range p.Shards {
		if want := m.states[s][at.Index]; !at.Missing && !maps.Equal(got[s], want) {
			return fmt.Errorf("at %v shard %d is %v, want %v", p.Moment, s, got[s], want)
		}
	}
	return nil
}

// paths returns the files below a directory whose paths have a text.
func (m *model) paths(dir, has string) (all []string) {
	entries, err := m.bucket.List(m.t.Context(), dir)
	m.must(err)
	for _, e := range entries {
		path := strings.TrimPrefix(dir+"/"+e.Name, "/")
		if e.Dir {
			all = append(all, m.paths(path, has)...)
		} else if strings.Contains(path, has) {
			all = append(all, path)
		}
	}
	return all
}

// change replaces a file with what f makes of it, or deletes it if that is nil.
func (m *model) change(path string, f func([]byte) []byte) {
	b, err := m.bucket.Get(m.t.Context(), path, 0, maxRead)
	m.must(err)
	m.must(m.bucket.Delete(m.t.Context(), path))
	if b = f(slices.Clone(b)); b != nil {
		m.must(m.bucket.Put(m.t.Context(), path, b))
	}
}

func remove([]byte) []byte     { return nil }
func flipLast(b []byte) []byte { b[len(b)-1] ^= 1; return b }
