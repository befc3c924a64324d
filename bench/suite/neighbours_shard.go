package suite

import (
	"context"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/ring"
)

// maxLatency is a minute. A longer latency is recorded as that.
const maxLatency = int64(time.Minute / time.Microsecond)

// shardSplit records the latencies of quiet objects apart for the shard of a noisy one and for the
// others. That tells a wait in the shard's log from one for the node's disk or CPUs.
type shardSplit struct {
	shares []bool // by quiet object

	mu            sync.Mutex
	recording     bool
	within, other *hdrhistogram.Histogram // of successful calls, in microseconds
}

// chooseQuietKeys returns keys of which many share the shard of noisy. By chance, none might.
func chooseQuietKeys(ctx context.Context, noisy actor.ID,
	objects, shards int) (best keys, s *shardSplit) {
	most, target := -1, ring.ShardOf(noisy.Class, noisy.Key, shards)
	for range 200 {
		k, shares, n := newKeys(ctx), make([]bool, objects), 0
		for i := range shares {
			if shares[i] = ring.ShardOf(classes.Ticker, k.of(i), shards) == target; shares[i] {
				n++
			}
		}
		if n > most {
			best, s, most = k, &shardSplit{shares: shares}, n
		}
		if n >= 10 {
			break
		}
	}
	s.within, s.other = hdrhistogram.New(1, maxLatency, 3), hdrhistogram.New(1, maxLatency, 3)
	return best, s
}

func (s *shardSplit) setRecording(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recording = on
}

func (s *shardSplit) add(object int, took time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.other
	if s.shares[object] {
		h = s.within
	}
	if s.recording && err == nil {
		_ = h.RecordValue(min(max(took.Microseconds(), 1), maxLatency))
	}
}

// listFigures returns the p99 of each part that has had calls.
func (s *shardSplit) listFigures(prefix string) (all []bench.Figure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, h := range []*hdrhistogram.Histogram{s.within, s.other} {
		if h.TotalCount() > 0 {
			name := [...]string{"p99 in its shard", "p99 in other shards"}[i]
			all = append(all, newFigure(prefix+name, float64(h.ValueAtQuantile(99))/1000, "ms"))
		}
	}
	return all
}
