package moment

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

const limit = 100 * time.Millisecond

func at(token shard.Token, index uint64) shard.Position {
	return shard.Position{Index: index, Fence: shard.Fence{Token: token}}
}

func shards(s ...ring.ShardID) []ring.ShardID { return s }

func TestOwners(t *testing.T) {
	looks := map[ring.NodeID]Answer{1: {0: at(3, 9)}, 2: {0: at(12, 13), 2: at(3, 4)}, 3: nil,
		4: {1: at(3, 5), 99: at(3, 3)}, 5: {1: at(2, 2)}}
	nodes, got, ok := Owners(3, looks)
	if !ok || !slices.Equal(nodes, []ring.NodeID{2, 4}) ||
		!slices.Equal(got, []shard.Position{at(12, 13), at(3, 5), at(3, 4)}) {
		t.Errorf("%v own %v: %v", nodes, got, ok)
	}
	if _, _, ok := Owners(4, looks); ok {
		t.Error("shard 3 has no owner")
	}
}

func TestTry(t *testing.T) {
	a, b := Answer{0: at(3, 7)}, Answer{1: at(3, 8)}
	for name, c := range map[string]struct {
		play   func(x *Try, want func(got, want bool))
		counts bool
		pause  time.Duration
	}{
		"twice, and from strangers": {counts: true, play: func(x *Try, want func(_, _ bool)) {
			want(x.Marked(2, b), false)
			want(x.Marked(2, Answer{1: at(3, 99), 5: at(1, 1)}), false)
			want(x.Marked(9, a), false)
			want(x.Marked(1, a), true)
			want(x.Marked(1, a), false)
			want(x.GiveUp(), false)
			want(x.Lifted(1, shards(0), 0), false)
			want(x.Lifted(1, nil, 0), false)
			want(x.Lifted(2, shards(1), 0), true)
		}},
		"a mark fails": {pause: 20 * time.Millisecond, play: func(x *Try, want func(_, _ bool)) {
			want(x.Marked(1, a), false)
			want(x.Marked(2, nil), true)
			x.Lifted(1, shards(0), time.Millisecond)
			x.Lifted(2, shards(1), 0)
		}},
		"a mark is late": {pause: 2 * time.Second, play: func(x *Try, want func(_, _ bool)) {
			x.Marked(1, a)
			want(x.GiveUp(), true)
			want(x.Marked(2, b), false)
			x.Lifted(1, shards(0), time.Hour)
			x.Lifted(2, shards(1), 0)
		}},
		"a lift is not answered": {pause: 2 * time.Second, play: func(x *Try, _ func(_, _ bool)) {
			x.Marked(1, a)
			x.Marked(2, b)
			x.Lifted(1, shards(0, 1), 0) // a node confirms only its own marks
		}},
		"a stale owner marks too": {play: func(x *Try, want func(_, _ bool)) {
			x.Marked(1, Answer{1: at(2, 2)})
			x.Marked(2, Answer{0: a[0], 1: b[1]})
			got, _ := x.Positions()
			want(got[1] == b[1], true)
			x.Lifted(1, nil, 0)
			x.Lifted(2, shards(0, 1), 0)
		}},
		"a stale owner marks too late": {counts: true, play: func(x *Try, want func(_, _ bool)) {
			want(x.Marked(2, Answer{0: a[0], 1: b[1]}), true)
			x.Marked(1, Answer{1: at(2, 2)})
			x.Lifted(2, shards(0, 1), 0)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			x := New(2, []ring.NodeID{1, 2}, limit)
			c.play(x, func(got, want bool) {
				t.Helper()
				if got != want {
					t.Errorf("got %v", got)
				}
			})
			got, counts := x.Positions()
			if counts != c.counts || counts && !slices.Equal(got, []shard.Position{a[0], b[1]}) ||
				x.Pause() != c.pause {
				t.Errorf("%v, counts: %v, pause %v", got, counts, x.Pause())
			}
		})
	}
}
