package control

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// requestStops tells a member that the sender has been told to stop. The body is a process.
const requestStops = "stops"

// announceTime is how long a stopping node waits for silent members to answer requestStops.
const announceTime = 500 * time.Millisecond

// process is one start of a node.
type process struct {
	Node ring.NodeID `msgpack:"node"`
	Boot ring.BootID `msgpack:"boot"`
}

// stops has the last process of each member that has announced its stop.
type stops struct {
	mu    sync.Mutex
	boots map[ring.NodeID]ring.BootID
}

// AnnounceStop tells the other members that this node has been told to stop, so that none of them
// waits for it to take replicas. A member that misses it gives up its leave later: see Leave.
func (c *Control) AnnounceStop(ctx context.Context) {
	r := c.cfg.Newest.Load()
	body, err := msgpack.Marshal(process{c.cfg.Self.ID, c.cfg.Self.Boot})
	if r == nil || err != nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, announceTime)
	defer cancel()
	var wg sync.WaitGroup
	for _, m := range r.Members() {
		if m.ID == c.cfg.Self.ID {
			continue
		}
		wg.Go(func() {
			if _, err := c.cfg.Peers.Ask(ctx, m.ID, requestStops, body); err != nil {
				c.log.Debug("a member has not heard of this stop", "peer", m.ID, "error", err)
			}
		})
	}
	wg.Wait()
}

func (c *Control) answerStops(_ context.Context, body []byte) ([]byte, error) {
	var p process
	if err := transport.DecodeBody(body, &p); err != nil {
		return nil, err
	}
	r := c.cfg.Newest.Load()
	if r == nil {
		return nil, nil
	}

	c.stops.mu.Lock()
	defer c.stops.mu.Unlock()
	if _, ok := r.Member(p.Node); ok {
		c.stops.boots[p.Node] = p.Boot
	}
	return nil, nil
}

// isRestStopping reports whether the members that would stay are all stopping or dead, and at least
// one has announced its stop. While one keeps running, the others may only be restarting, and a
// leave that gave up would cost the replicas on this node's disk.
func (c *Control) isRestStopping(r *ring.Ring) (some bool) {
	visible := r.Members()
	if c.cfg.Visible != nil {
		visible = c.cfg.Visible()
	}

	c.stops.mu.Lock()
	defer c.stops.mu.Unlock()
	for _, m := range r.Members() {
		boot, hasAnnounced := c.stops.boots[m.ID]
		switch {
		case m.ID == c.cfg.Self.ID || !m.State.Stays():
		case hasAnnounced && boot == m.Boot:
			some = true
		case slices.ContainsFunc(visible, func(v ring.Member) bool { return v.ID == m.ID }):
			return false
		}
	}
	return some
}
