package client

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// A client outside the cluster's network reaches a seed, but not the addresses that the members
// advertise. It takes a detour: to the seed if the member itself answers there, and otherwise over
// a relay of the node that does. Meanwhile the client keeps probing the advertised address. Nodes
// never take detours.
//
// The rule: a member that has once answered at its advertised address is only dialed there. So a
// client inside the network takes a silent node for dead, and not for hidden. Otherwise each
// failure of a node would put load on the others, and take longer to notice.

// headStart is how long the advertised address is dialed alone. Inside the network, that is enough.
const headStart = 100 * time.Millisecond

// The pause between probes of an advertised address doubles from the minimum to the maximum.
const (
	minProbePause = 250 * time.Millisecond
	maxProbePause = 30 * time.Second
)

// member is a node with the address that it advertises.
type member struct {
	id   ring.NodeID
	addr string
}

// way is the first part of a detour. The member has seen nothing of it yet.
type way struct {
	addr  string
	relay *tcp.Relay // nil if the member itself answers at addr
}

func (w *way) close() {
	if w != nil && w.relay != nil {
		w.relay.Close()
	}
}

// Relayed implements inner.Client.
func (c innerClient) Relayed() bool { return c.paths.outside() }

// route implements tcp.DialOptions.Route.
func (c *Client) route(ctx context.Context, addr string, hello transport.Hello,
	opts tcp.DialOptions) (*tcp.Conn, error) {
	m := member{hello.WantNode, addr}
	if m.id == 0 {
		m.id = c.table.Load().get().nodeAt(addr)
	}
	if m.id == 0 || c.paths.answeredAt(addr, hello.WantNode) ||
		len(c.paths.entrances(c.seeds, addr)) == 0 {
		return c.dialAt(ctx, addr, hello, opts)
	}
	var w *way
	var failure error // of the advertised address; nil if that has not had its full chance
	if c.paths.worked(m) {
		if w = c.findWay(ctx, m, opts); w == nil {
			return c.dialLastResort(ctx, m, hello, opts)
		}
	} else {
		var conn *tcp.Conn
		if conn, w, failure = c.dialOrFindWay(ctx, m, hello, opts); conn != nil {
			return conn, nil
		}
	}
	if w != nil {
		conn, err := c.dialDetour(ctx, m, w, hello, opts)
		switch {
		case err == nil:
			return conn, nil
		case c.paths.answeredAt(addr, m.id): // a probe has ended the detour
		case c.paths.outside(), failure == nil && ctx.Err() != nil,
			// A stranger at the advertised address must not make a dead member look untrusted.
			transport.CodeOf(failure) == transport.CodeUntrusted:
			return nil, err
		}
	}
	if failure != nil && !c.paths.answeredAt(addr, m.id) {
		return nil, failure
	}
	return c.dialAt(ctx, addr, hello, opts)
}

// dialLastResort dials the advertised address of a member whose detour is gone. That has failed
// before, so it gets little time, and its error is no news: the seeds may be back in a moment.
func (c *Client) dialLastResort(ctx context.Context, m member, hello transport.Hello,
	opts tcp.DialOptions) (*tcp.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, hangTime)
	defer cancel()
	conn, err := c.dialAt(ctx, m.addr, hello, opts)
	if err != nil {
		return nil, fmt.Errorf("cannot reach node %s: no seed relays to it now, and at %s: %v",
			m.id, m.addr, err)
	}
	return conn, nil
}

// dialAt connects to an address without a detour, and notes the node that answers.
func (c *Client) dialAt(ctx context.Context, addr string, hello transport.Hello,
	opts tcp.DialOptions) (*tcp.Conn, error) {
	conn, err := tcp.Dial(ctx, addr, hello, opts)
	if err == nil && !conn.Peer().Cluster.IsZero() {
		c.paths.note(addr, conn.Peer().Node)
	}
	return conn, err
}

// dialOrFindWay dials the advertised address, and looks for a way around it if that takes long or
// fails. It abandons the dial when it has found one, and then returns no error. The rule: the
// member never gets the same Hello twice at a time, because one connection would replace the other.
func (c *Client) dialOrFindWay(ctx context.Context, m member, hello transport.Hello,
	opts tcp.DialOptions) (*tcp.Conn, *way, error) {
	dialing, abandon := context.WithCancel(ctx)
	defer abandon()
	looking, stop := context.WithCancel(ctx)
	defer stop()
	waiting, failed := context.WithCancel(looking)
	defer failed()
	found := make(chan *way, 1)
	go func() {
		if !c.paths.outside() {
			_ = sleep.For(waiting, headStart)
		}
		var w *way
		if looking.Err() == nil {
			w = c.findWay(looking, m, opts)
		}
		if w != nil {
			abandon()
		}
		found <- w
	}()
	conn, err := c.dialAt(dialing, m.addr, hello, opts)
	if err == nil {
		stop()
		(<-found).close()
		return conn, nil, nil
	}
	if dialing.Err() != nil && ctx.Err() == nil {
		err = nil
	}
	failed()
	return nil, <-found, err
}

// findWay returns a way to a member, or nil.
func (c *Client) findWay(ctx context.Context, m member, opts tcp.DialOptions) *way {
	entrances := c.paths.entrances(c.seeds, m.addr)
	for _, addr := range entrances {
		if c.paths.answeredAt(addr, m.id) {
			return &way{addr: addr}
		}
	}
	ctx, _, done := c.beginDetour(ctx, m)
	defer done()
	return c.openRelay(ctx, m, entrances, opts)
}

// openRelay returns a way over the first node that agrees to relay, or nil.
func (c *Client) openRelay(ctx context.Context, m member, entrances []string,
	opts tcp.DialOptions) *way {
	opened := make(chan *way, len(entrances))
	for ok := range hedge.Answers(ctx, entrances, func(ctx context.Context, addr string) bool {
		relay, err := tcp.OpenRelay(ctx, addr, c.hello(m.id), opts)
		if err != nil {
			c.log.Debug("cannot open a relay", "peer", m.id, "addr", addr, "error", err)
			return false
		}
		c.paths.note(addr, relay.Node())
		opened <- &way{addr, relay}
		return true
	}) {
		if ok {
			break
		}
	}
	close(opened)
	first := <-opened
	for w := range opened {
		w.close()
	}
	return first
}

// dialDetour connects to a member over a way.
func (c *Client) dialDetour(ctx context.Context, m member, w *way, hello transport.Hello,
	opts tcp.DialOptions) (conn *tcp.Conn, err error) {
	ctx, d, done := c.beginDetour(ctx, m)
	defer done()
	if w.relay == nil {
		only := hello
		only.WantNode = m.id
		if conn, err = tcp.Dial(ctx, w.addr, only, opts); err != nil {
			// Behind a name or a load balancer, another node may answer there now.
			c.paths.note(w.addr, 0)
			if w = c.openRelay(ctx, m, c.paths.entrances(c.seeds, m.addr), opts); w == nil {
				return nil, err
			}
		}
	}
	var leaving <-chan struct{}
	if w.relay != nil {
		conn, err = w.relay.Dial(ctx, m.addr, hello, opts)
		leaving = w.relay.Leaving()
	}
	c.paths.noteDetour(d, w.addr, err == nil)
	if err != nil {
		return nil, err
	}
	if l, ok := opts.Handler.(*link); ok && w.relay != nil {
		l.relay.Store(uint64(w.relay.Node()))
	}
	c.log.Debug("reached a node through a seed", "peer", m.id, "addr", w.addr)
	c.spawn(func() {
		select {
		case <-leaving:
			dismiss(conn, opts.Handler)
		case <-d.needless.Done():
			dismiss(conn, opts.Handler)
		case <-conn.Done():
		case <-c.ctx.Done():
		}
	})
	return conn, nil
}

// dismiss makes the user of a connection dial again. Calls and requests in flight are still
// answered, as when a node finds the connection idle. Subscriptions never end by themselves, so
// their connection is closed, and the gateway resumes them.
func dismiss(conn *tcp.Conn, h tcp.Handler) {
	if conn.Purpose() == transport.PurposeSockets {
		conn.Close()
		return
	}
	h.Frame(conn, transport.Header{Kind: transport.KindGoAway, Flags: transport.FlagIdle}, nil)
}

// beginDetour has the member's advertised address probed until done is called, and from then on if
// the detour has worked. The returned context ends when the member has answered there.
func (c *Client) beginDetour(ctx context.Context, m member) (_ context.Context, _ *detour,
	done func()) {
	d, isNew := c.paths.enter(m)
	if isNew {
		c.spawn(func() { c.probe(m, d) })
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(d.needless, cancel)
	return ctx, d, func() {
		stop()
		cancel()
		c.paths.exit(d)
	}
}

// probe dials a member's advertised address from time to time, and ends the detour when the member
// answers, or no longer has that address.
func (c *Client) probe(m member, d *detour) {
	opts := c.dialOptions(requestHandler{c})
	opts.Route = nil
	for pause := minProbePause; ; pause = min(2*pause, maxProbePause) {
		if sleep.For(c.ctx, pause) != nil || c.paths.dropUnused(m) {
			return
		}
		if c.table.Load().addrs[m.id] != m.addr || c.paths.answeredAt(m.addr, m.id) {
			break
		}
		ctx, cancel := context.WithTimeout(c.ctx, c.opts.DialTimeout)
		conn, err := c.dialAt(ctx, m.addr, c.hello(m.id), opts)
		cancel()
		if err == nil {
			conn.Close()
			break
		}
	}
	c.paths.drop(m)
	d.end()
}

// spawn runs f on a goroutine that Close waits for, unless the client is closed.
func (c *Client) spawn(f func()) {
	c.mu.Lock() // Close waits only for goroutines that started before it took the lock.
	defer c.mu.Unlock()
	if !c.closed.Load() {
		c.wg.Go(f)
	}
}

// nodeAt returns a member that advertises addr, or 0.
func (r *routes) nodeAt(addr string) ring.NodeID {
	if r != nil {
		for n, a := range r.addrs {
			if a == addr {
				return n
			}
		}
	}
	return 0
}
