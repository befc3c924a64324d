package purge

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	gatewayPollTime = 200 * time.Millisecond
	nodePollTime    = time.Second
	retryTime       = 250 * time.Millisecond
	gatherTime      = 5 * time.Millisecond // between two pushes, so that a burst shares messages

	// A poll soon leaves a silent node. Each further attempt has twice the time, for slow links.
	firstTimeout = 400 * time.Millisecond
	maxTimeout   = 8 * firstTimeout
)

// RunNode pushes and polls until ctx ends.
func (r *Relay) RunNode(ctx context.Context, n Node) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { r.pollPeers(ctx, n) })

	r.awaitOutgoing(ctx, 0) // most clusters never delete
	stops := map[string]context.CancelFunc{}
	for ctx.Err() == nil {
		peers := n.Peers()
		for peer, stop := range stops {
			if !slices.Contains(peers, peer) {
				stop()
				delete(stops, peer)
			}
		}
		for _, peer := range peers {
			if stops[peer] == nil {
				pushing, stop := context.WithCancel(ctx)
				stops[peer] = stop
				running.Go(func() { r.push(pushing, n, peer) })
			}
		}
		sleep.For(ctx, nodePollTime)
	}
}

// awaitOutgoing returns nil once ctx has ended.
func (r *Relay) awaitOutgoing(ctx context.Context, sent uint64) ([]deletion, uint64) {
	for ctx.Err() == nil {
		all, next, grown := r.outgoingAfter(sent)
		if len(all) > 0 {
			return all, next
		}
		select {
		case <-grown:
		case <-ctx.Done():
		}
	}
	return nil, sent
}

func (r *Relay) push(ctx context.Context, n Node, peer string) {
	var sent uint64
	for {
		all, next := r.awaitOutgoing(ctx, sent)
		if all == nil {
			return
		}

		if _, err := send(ctx, n, peer, message{Deletions: all}, maxTimeout); err != nil {
			sleep.For(ctx, retryTime)
			continue
		}
		sent = next
		sleep.For(ctx, gatherTime)
	}
}

func (r *Relay) pollPeers(ctx context.Context, n Node) {
	p := newPoller(n)
	for sleep.For(ctx, nodePollTime) == nil {
		if !r.caches.HasCaches() {
			continue
		}
		peers := n.Peers()
		for more := len(peers) > 0; more; {
			m, _ := p.poll(ctx, peers, message{}) // after a failure, the next round tries another
			r.apply(m.Deletions)
			more = len(m.Deletions) >= maxBatch
		}
	}
}

// RunGateway exchanges deletions with a node until ctx ends.
func (r *Relay) RunGateway(ctx context.Context, s ops.Sender) {
	p := newPoller(s)
	var members []string
	var sent uint64

	for ctx.Err() == nil {
		all, next, grown := r.outgoingAfter(sent)
		if members == nil || len(all) > 0 || r.caches.HasCaches() {
			m, err := p.poll(ctx, members, message{Deletions: all, Gateway: true})
			if err != nil {
				if p.failures > len(members) { // they may all have been replaced
					members = nil
					sleep.For(ctx, nodePollTime)
				}
				continue
			}

			r.apply(m.Deletions)
			members = slices.Sorted(slices.Values(m.Members))
			sent = next
			if max(len(all), len(m.Deletions)) >= maxBatch {
				continue
			}
		}

		select {
		case <-grown:
		case <-time.After(gatewayPollTime):
		case <-ctx.Done():
		}
	}
}

// poller reads the journal of one node, and turns to the next when that fails.
type poller struct {
	sender   ops.Sender
	turn     int
	failures int               // in a row
	cursors  map[string]cursor // by node
}

func newPoller(s ops.Sender) *poller {
	return &poller{sender: s, turn: rand.N(1 << 16), cursors: map[string]cursor{}}
}

// poll lets the sender choose if there are no nodes. It then needs time to pass the silent ones.
func (p *poller) poll(ctx context.Context, nodes []string, q message) (message, error) {
	to := ""
	timeout := time.Minute
	if len(nodes) > 0 {
		to = nodes[p.turn%len(nodes)]
		timeout = min(firstTimeout<<min(p.failures, 8), maxTimeout)
		maps.DeleteFunc(p.cursors,
			func(n string, _ cursor) bool { return !slices.Contains(nodes, n) })
		q.Cursor = new(p.cursors[to])
	}

	m, err := send(ctx, p.sender, to, q, timeout)
	if err != nil {
		p.turn++
		p.failures++
		return message{}, err
	}

	if m.Cursor != nil {
		p.failures = 0
		p.cursors[to] = *m.Cursor
	}
	return m, nil
}
