package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// A node that is halted or cut off loses its shards after half a second, but the keepalive gives up
// its connection only after one or two. So while a link is silent, the client asks other nodes who
// owns the silent node's shards.
//
// The rule: only calls of a shard that has another owner are given up, and the link stays. A node
// that is merely slow still answers the calls of all shards that it has kept. Ending the link would
// turn those into "may have run". But it takes no new calls until the node is heard again, and it
// ends once no call waits on it.
//
// A handover is no takeover. The node has finished the shard's events, and their replies are on
// their way, so only the keepalive gives those calls up. Otherwise a planned stop would fail calls
// whenever the node is a little busier or farther away than the others.
const (
	takeoverPause = 40 * time.Millisecond
	// takeoverPolls bounds one watch. The keepalive begins another one if calls still wait.
	takeoverPolls = 50
)

// watchTakeovers runs while the link is silent: while its count of received bytes stays heard.
func (l *link) watchTakeovers(heard uint64) {
	defer l.watching.Store(false)
	c := l.client
	for turn := range takeoverPolls {
		if sleep.For(c.ctx, takeoverPause) != nil { // a healthy node answers the ping meanwhile
			return
		}
		shards := l.shardsAtStake()
		if len(shards) == 0 || l.received.Load() != heard {
			return
		}
		taken := c.takenOver(l.node, shards, turn)
		if l.received.Load() != heard {
			return // it is back, and its own answers say more
		}
		if len(taken) > 0 {
			l.giveUp(taken, heard)
		}
	}
}

// shardsAtStake returns the shards whose calls wait on this link, or would be sent to its node.
func (l *link) shardsAtStake() map[ring.ShardID]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.client.table.Load()
	if l.state != linkOpen || t == nil {
		return nil
	}
	shards := map[ring.ShardID]bool{}
	for _, c := range l.pending {
		shards[c.ref.shard] = true // it is set before the first call is sent, and never changes
	}
	for _, c := range l.backlog {
		shards[c.ref.shard] = true
	}
	for i := range t.hints {
		s := ring.ShardID(i)
		h, voters := t.hints[s].Load(), t.of(s)
		if h != nil && h.node == l.node || h == nil && len(voters) > 0 && voters[0] == l.node {
			shards[s] = true
		}
	}
	return shards
}

// takenOver asks one other voter of each shard for its owner, and returns the shards that the
// silent node has lost without handing them over. Each turn asks the next voter.
func (c *Client) takenOver(silent ring.NodeID, shards map[ring.ShardID]bool,
	turn int) map[ring.ShardID]hint {
	t := c.table.Load()
	ask := map[ring.NodeID][]ring.ShardID{}
	for s := range shards {
		others := slices.DeleteFunc(slices.Clone(t.of(s)),
			func(n ring.NodeID) bool { return n == silent })
		if len(others) > 0 {
			n := others[turn%len(others)]
			ask[n] = append(ask[n], s)
		}
	}
	nodes := slices.Collect(maps.Keys(ask))
	answers := make([][]transport.Owner, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { answers[i] = c.askOwners(t.addrs[n], n, ask[n]) })
	}
	wg.Wait()
	taken := map[ring.ShardID]hint{}
	for i, n := range nodes {
		for k, o := range answers[i] {
			s, h := ask[n][k], hint{ring.NodeID(o.Node), o.Token, ring.Epoch(o.Epoch)}
			// A voter that is behind may name an owner from before the silent node's time.
			known := t.hints[s].Load()
			if h.token == 0 || h.node == silent || known != nil && known.token > h.token {
				continue
			}
			c.learnHint(s, h)
			if ring.NodeID(o.ReleasedBy) != silent {
				taken[s] = h
			}
		}
	}
	return taken
}

// askOwners returns what a node knows of the owners of some shards, in their order. It returns
// nothing if the node does not answer: then the keepalive decides.
func (c *Client) askOwners(addr string, n ring.NodeID, shards []ring.ShardID) []transport.Owner {
	ctx, cancel := context.WithTimeout(c.ctx, hangTime)
	defer cancel()
	var owners []transport.Owner
	body, err := msgpack.Marshal(shards)
	if err == nil {
		body, err = c.askOften(ctx, addr, n,
			transport.Request{Name: transport.RequestOwners, Body: body})
	}
	if err != nil || transport.DecodeBody(body, &owners) != nil || len(owners) != len(shards) {
		return nil
	}
	return owners
}

// giveUp answers the calls of shards that have other owners. Those in flight may have run, and a
// late reply is ignored. Unsent ones go to the new owner.
func (l *link) giveUp(taken map[ring.ShardID]hint, heard uint64) {
	gone := func(c *call) bool { return taken[c.ref.shard].node != 0 }
	var lost, unsent []*call
	l.mu.Lock()
	for _, id := range slices.Sorted(maps.Keys(l.pending)) {
		if gone(l.pending[id]) {
			lost = append(lost, l.deletePending(id))
		}
	}
	l.backlog = slices.DeleteFunc(l.backlog, func(c *call) bool {
		if gone(c) {
			unsent = append(unsent, c)
		}
		return gone(c)
	})
	l.doubted = heard
	last := l.state == linkOpen && len(l.pending)+len(l.backlog) == 0
	l.mu.Unlock()
	if last {
		l.endSilent()
	}
	tell := func(calls []*call, kind answerKind) {
		for _, c := range calls {
			h := taken[c.ref.shard]
			c.ref.answered(c, answer{kind: kind, hint: h,
				text: fmt.Sprintf("%v, and node %s has taken over", errSilent, h.node)})
		}
	}
	tell(lost, answerLost)
	tell(unsent, answerUnsent)
}
