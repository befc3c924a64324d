package moment

import (
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Answer is what a node says to a look or a mark: the positions of the shards that it owns.
type Answer = map[ring.ShardID]shard.Position

// Owners returns the nodes to mark, in ascending order, and each shard's position. Of two nodes
// that claim a shard it takes the one with the newer token. ok is false if a shard has no owner;
// the position of that shard is zero.
func Owners(shards int, looks map[ring.NodeID]Answer) (nodes []ring.NodeID, at []shard.Position,
	ok bool) {
	at = make([]shard.Position, shards)
	owners := make(map[ring.ShardID]ring.NodeID, shards)
	for _, n := range slices.Sorted(maps.Keys(looks)) {
		for s, p := range looks[n] {
			if int(s) >= shards {
				continue
			}
			if _, claimed := owners[s]; !claimed || p.Fence.Token > at[s].Fence.Token {
				owners[s], at[s] = n, p
			}
		}
	}
	return slices.Compact(slices.Sorted(maps.Values(owners))), at, len(owners) == shards
}

// Try is one try to take a moment. Answers may come in any order, late, or twice. It is not safe
// for concurrent use.
type Try struct {
	limit   time.Duration
	nodes   map[ring.NodeID]*node
	at      []shard.Position
	marked  []bool // by shard
	missing int    // shards without a mark
	lifting bool
}

type node struct {
	answered bool                  // the mark, also with a failure
	marks    map[ring.ShardID]bool // true once confirmed
	lifted   bool                  // it has answered the lift
	held     time.Duration
}

// New begins a try in which these nodes are marked. A hold ends by itself after limit.
func New(shards int, nodes []ring.NodeID, limit time.Duration) *Try {
	t := &Try{limit: limit, nodes: make(map[ring.NodeID]*node, len(nodes)), missing: shards,
		at: make([]shard.Position, shards), marked: make([]bool, shards)}
	for _, n := range nodes {
		t.nodes[n] = &node{marks: map[ring.ShardID]bool{}}
	}
	return t
}

// Marked takes a node's answer to the mark; nil if the request failed. It returns true, once, when
// the lifts must be sent: every shard has a mark, or every node has answered.
//
// A mark that arrives after that does not count. It may have been taken after another shard was
// lifted, and then has effects of replies whose causes the moment lacks.
func (t *Try) Marked(from ring.NodeID, marks Answer) (lift bool) {
	n := t.nodes[from]
	if n == nil || t.lifting {
		return false
	}
	n.answered = true
	for s, p := range marks {
		if _, again := n.marks[s]; again || int(s) >= len(t.at) {
			continue
		}
		n.marks[s] = false
		if !t.marked[s] {
			t.missing--
		}
		if !t.marked[s] || p.Fence.Token > t.at[s].Fence.Token {
			t.marked[s], t.at[s] = true, p
		}
	}
	for _, n := range t.nodes {
		if !n.answered && t.missing > 0 {
			return false
		}
	}
	return t.GiveUp()
}

// GiveUp ends the wait for marks. It returns true if the lifts must be sent now, and false if they
// were due before.
func (t *Try) GiveUp() (lift bool) {
	lift, t.lifting = !t.lifting, true
	return lift
}

// Lifted takes a node's answer to the lift. A request that failed needs no call. It reports whether
// all nodes have answered.
func (t *Try) Lifted(from ring.NodeID, confirmed []ring.ShardID, held time.Duration) (done bool) {
	if n := t.nodes[from]; n != nil && t.lifting {
		n.lifted, n.held = true, max(n.held, held)
		for _, s := range confirmed {
			if _, ok := n.marks[s]; ok {
				n.marks[s] = true
			}
		}
	}
	for _, n := range t.nodes {
		if !n.lifted {
			return false
		}
	}
	return true
}

// Positions returns each shard's position, and whether they are a moment: every shard has a mark,
// and each mark is confirmed by the node that gave it. If two nodes have marked one shard, one of
// them is a stale owner and cannot confirm. The positions are committed even if they are no moment;
// that of a shard without a mark is zero.
func (t *Try) Positions() (at []shard.Position, counts bool) {
	counts = t.lifting && t.missing == 0
	for _, n := range t.nodes {
		for _, confirmed := range n.marks {
			counts = counts && confirmed
		}
	}
	return slices.Clone(t.at), counts
}

// Held returns the longest hold of this try. A node that has not answered the lift counts with the
// limit.
func (t *Try) Held() (longest time.Duration) {
	for _, n := range t.nodes {
		longest = max(longest, n.held)
		if !n.lifted {
			longest = max(longest, t.limit)
		}
	}
	return longest
}

// pauseFactor keeps holds below 5 % of the time.
const pauseFactor = 20

// Pause returns how long no new try may begin after this one has ended. It is zero after a moment.
// A node that was itself stopped during its hold delays the next try no more than one that is dead.
func (t *Try) Pause() time.Duration {
	if _, counts := t.Positions(); counts {
		return 0
	}
	return pauseFactor * min(t.Held(), t.limit)
}
