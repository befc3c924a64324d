package backup

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

var counterShard = ring.ShardOf("Counter", "c", modelShards)

// replayCounter reads one shard as a rewind does, and compares it with the model.
func (m *model) replayCounter(w When) error {
	p, err := m.open().FindObject(m.t.Context(), w, "Counter", "c")
	m.must(err)
	got := []state{{}, {}, {}}
	err = p.Replay(m.t.Context(), Selection{Shards: []ring.ShardID{counterShard}},
		func(s ring.ShardID, ws []shard.Write) error { got[s].apply(ws); return nil })
	if err != nil {
		return err
	}
	return m.differs(p, got)
}

func TestRewindOfAQuietShardNeedsFewRequests(t *testing.T) {
	const day = 24 * time.Hour
	m, perDay := newModel(t, 1, 0), slowtest.Pick(700, 43200)
	for i := range 7 * perDay {
		if i%(perDay/4) == 9 {
			m.commit(int(counterShard), shard.Write{Key: fmt.Append(nil, i), Value: []byte("v")})
		}
		if i == perDay/3 {
			m.w = m.newWriter()
		}
		m.round(m.w, day/time.Duration(perDay), true)
		if i == 0 {
			m.storeBases(m.w)
		}
	}
	var count atomic.Int64
	m.bucket.Before = func(context.Context, string, string) error { count.Add(1); return nil }
	w, err := ParseWhen("6d", epoch.Add(m.now))
	m.must(err)
	p, err := m.open().FindObject(t.Context(), w, "Counter", "c")
	m.must(err)
	if p.Time.After(w.time) || !m.moments[p.Name.Number].Time.After(w.time) {
		t.Fatalf("found %v for %v", p.Moment, w.time)
	}
	m.must(m.replayCounter(When{name: p.Name}))
	t.Logf("%d requests, %d files", count.Load(), 7*perDay)
	if count.Load() >= 500 {
		t.Error("want fewer than 500 requests")
	}
}

func TestSkippingMissesNoWrite(t *testing.T) {
	slowtest.Only(t)
	m := newModel(t, 1, 0)
	for i := range 150 {
		switch m.rand.IntN(40) {
		case 0, 1:
			m.commit(int(counterShard), shard.Write{Key: fmt.Append(nil, i), Value: []byte("v")})
		case 2:
			m.w = m.newWriter()
		}
		m.round(m.w, time.Second, true)
		if i == 0 {
			m.storeBases(m.w)
		}
		m.must(m.replayCounter(When{}))
	}
}

// replaySpliced replays a backup whose later files are those of a copy of the cluster. They have
// the same names and sizes.
func replaySpliced(t *testing.T) error {
	m, twin := newModel(t, 1, 0), newModel(t, 1, 0)
	twin.w.cfg.Boot++
	for i := range 100 {
		m.round(m.w, time.Second, true)
		twin.round(twin.w, time.Second, true)
		if i == 0 {
			m.storeBases(m.w)
		}
	}
	for _, path := range m.paths("", "/log/")[40:] {
		b, err := twin.bucket.Get(t.Context(), path, 0, maxRead)
		m.must(err)
		m.change(path, func([]byte) []byte { return b })
	}
	return m.replayCounter(When{})
}

func TestSkippingNoticesAnotherChain(t *testing.T) {
	wantText(t, replaySpliced(t), "0000000041", "does not fit")
}
