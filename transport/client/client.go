package client

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client/inner"
	"github.com/ringfence/ringfence/transport/saved"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Client calls objects of one cluster. It is safe for concurrent use. Close it when you no longer
// need it.
type Client struct {
	clientSlot

	opts  Options
	log   *slog.Logger
	seeds []string

	security tcp.Security  // nil without Options.TLS and Options.Token
	login    *secure.Login // nil without Options.Token

	table   atomic.Pointer[table] // nil until the first ring
	cluster atomic.Pointer[ring.ClusterID]
	health  healthTable
	paths   pathTable
	calls   atomic.Int64 // calls that are not complete
	streams atomic.Uint64
	timers  [timerLists]timerList
	// signals has buffered channels of completed calls for reuse. It belongs to the client, because
	// a channel made in a synctest bubble must not be used outside of it.
	signals sync.Pool
	closed  atomic.Bool

	backingOff atomic.Int64 // streams that wait for ref.retry

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu    sync.RWMutex
	links map[linkKey]*link // current links, from which senderTo picks
	live  map[*link]bool    // every link that has not ended, including replaced ones

	linked chan struct{} // wakes the monitor after a link is added; has room for one

	requests tcp.Pool // connections for Request

	newest   atomic.Uint64 // the highest epoch seen in any frame
	fetching atomic.Bool
	setRing  sync.Mutex
}

type linkKey struct {
	node ring.NodeID
	slot uint64
}

// table is what the client knows about the cluster: the routes of the current ring, and the best
// owner hint of each shard. Hints outlive rings.
type table struct {
	*routes
	hints []atomic.Pointer[hint]
}

// New makes a client without seeds, and so without a ring: it can only send a [Client.Request] to
// an address. A node gives its own client the rings. To call objects, use [Dial].
func New(opts *Options) (*Client, error) {
	o, err := opts.withDefaults()
	if err != nil {
		return nil, err
	}
	c := &Client{opts: o, log: o.Logger, links: make(map[linkKey]*link), live: make(map[*link]bool),
		linked: make(chan struct{}, 1)}
	c.clientSlot = inner.NewClientSlot(innerClient{c})

	var files *secure.Files
	if o.TLS != "" {
		log := o.Logger
		if o.inner().Local != nil {
			log = nil // the node has the same files, and warns of them
		}
		if files, err = secure.Open(o.TLS, log); err != nil {
			return nil, fmt.Errorf("client: Options.TLS: %w", err)
		}
		c.security = files
	}
	if err := c.useToken(); err != nil {
		return nil, err
	}
	if !o.Cluster.IsZero() {
		c.cluster.Store(&o.Cluster)
	}
	// A node needs a unique ID for each stream of one connection. The random start also tells the
	// clients apart in logs.
	c.streams.Store(rand.Uint64() >> 16)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.wg.Go(c.monitor)
	c.wg.Go(func() { files.Watch(c.ctx) })
	return c, nil
}

// Object returns a reference to an object, without I/O. Each reference is an independent stream:
// only the calls of one Ref keep their order. If the class or key is invalid, the calls report it.
func (c *Client) Object(class, key string) actor.Ref { return c.object(class, key) }

func (c *Client) object(class, key string) *ref {
	r := &ref{client: c, id: actor.ID{Class: class, Key: key}, stream: c.streams.Add(1)}
	r.fault = r.id.Validate()
	r.s = newStream(c.opts.MaxPerRef, rand.Uint64())
	r.s.queue, r.s.actions = r.queue[:0], r.actions[:0]
	return r
}

// CallJSON calls a method with a JSON argument, or none if jsonArg is empty. It returns the result
// as JSON, empty if there is none. The owner converts both; package actor describes the shapes. The
// options are those of Ref.Call. The error is an *actor.Error. The argument is UTF-8, or UTF-16
// with a byte-order mark.
func (c *Client) CallJSON(
	ctx context.Context, class, key, method string, jsonArg []byte, opts ...actor.CallOption,
) ([]byte, error) {
	r := c.object(class, key)
	if len(jsonArg) > 0 {
		var err error
		if jsonArg, err = readJSON(jsonArg); err != nil {
			return nil, failed(r.id, actor.CodeBadArgument, "the argument %v", err)
		}
	}
	return r.callJSON(ctx, method, jsonArg, opts)
}

func (c innerClient) CallValidJSON(ctx context.Context, id actor.ID, method string, arg []byte,
	opts []actor.CallOption) ([]byte, error) {
	return c.object(id.Class, id.Key).callJSON(ctx, method, arg, opts)
}

// readJSON returns valid JSON as it is, with its spaces: a call that is repeated with an
// idempotency key must have the same bytes, also if an earlier version sent it first.
func readJSON(b []byte) ([]byte, error) {
	if json.Valid(b) && utf8.Valid(b) || codec.SplitArguments(b) != nil { // the owner checks
		return b, nil
	}
	b, err := saved.ToUTF8(b)
	if err != nil {
		return nil, err
	}
	return saved.ReadJSON(b)
}

// Close ends all connections and waits for the client's goroutines. Calls that wait to be sent fail
// with actor.ErrStopping. Calls in flight may have run.
func (c *Client) Close() {
	if c.closed.Swap(true) {
		return
	}
	c.cancel()
	for _, l := range c.liveLinks() {
		l.end(errClosed, time.Time{})
	}
	c.requests.Close()
	c.wg.Wait()
	for i := range c.timers {
		c.timers[i].stop()
	}
}

// senderTo returns the sender for a node that rt has. It never blocks: a missing connection is
// dialed in the background.
func (c *Client) senderTo(node ring.NodeID, rt *routes, stream uint64) sender {
	if local := c.opts.inner().Local; local != nil && local.Node() == node {
		return localSender{local}
	}
	key := linkKey{node, stream % uint64(c.opts.ConnsPerNode)}
	addr := rt.addrs[node]
	c.mu.RLock()
	l := c.links[key]
	c.mu.RUnlock()
	if l != nil && l.addr == addr && (l.usable() || !l.replaceable(time.Now())) {
		return l
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if other := c.links[key]; other != nil && other != l && other.addr == addr {
		return other
	}
	l = newLink(c, node, addr)
	if old := c.links[key]; old != nil {
		l.succeed(old)
	}
	if c.closed.Load() {
		l.state, l.err = linkDead, errClosed
		l.spent.Store(true)
		return l
	}
	c.links[key], c.live[l] = l, true
	select {
	case c.linked <- struct{}{}:
	default:
	}
	c.wg.Go(func() { l.dial(c.ctx) })
	return l
}

// dropLink removes an ended link from the live ones. The link stays in c.links until it is
// replaced, because it knows when the node may be dialed again.
func (c *Client) dropLink(l *link) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.live, l)
}

func (c *Client) dialOptions(h tcp.Handler) tcp.DialOptions {
	o := tcp.DialOptions{Handler: h, Epoch: c.epoch, Net: c.opts.Net, Security: c.security}
	if len(c.seeds) > 0 { // the client of a node has none, and takes no detours
		o.Route = c.route
	}
	return o
}

func (c *Client) hello(want ring.NodeID) transport.Hello {
	h := transport.Hello{Purpose: transport.PurposeCalls, WantNode: want}
	if id := c.cluster.Load(); id != nil {
		h.Cluster = *id
	}
	return h
}

// learnHint stores a hint if it is better than the one in the table.
func (c *Client) learnHint(s ring.ShardID, h hint) {
	slot := &c.table.Load().hints[s]
	for {
		old := slot.Load()
		if old != nil && !h.better(*old) {
			return
		}
		if slot.CompareAndSwap(old, &h) {
			return
		}
	}
}

// monitor checks connections for silence, and closes idle ones to nodes that have left the ring.
func (c *Client) monitor() {
	every := max(c.opts.KeepAlive/checksPerKeepAlive, time.Millisecond)
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-tick.C:
		}
		// A timer's goroutine passes all that wait for a CPU. The readers must have had their turn,
		// or a busy process would take its own delay for the silence of a node.
		runtime.Gosched()
		t, links := c.table.Load(), c.liveLinks()
		for _, l := range links {
			if l.checkAlive(every) && t != nil && !t.has(l.node) {
				l.retire(errLeft)
			}
		}

		if len(links) == 0 { // in virtual time, the ticks of idle weeks would take minutes
			tick.Stop()
			select {
			case <-c.ctx.Done():
			case <-c.linked:
			}
			tick.Reset(every)
		}
	}
}

// liveLinks returns all links that have not ended.
func (c *Client) liveLinks() []*link {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Collect(maps.Keys(c.live))
}

// nodeText returns a node's ID and address for messages.
func (c *Client) nodeText(n ring.NodeID) string {
	if t := c.table.Load(); t.get().has(n) {
		return "node " + n.String() + " (" + t.addrs[n] + ")"
	}
	return "node " + n.String()
}

func (t *table) get() *routes {
	if t == nil {
		return nil
	}
	return t.routes
}
