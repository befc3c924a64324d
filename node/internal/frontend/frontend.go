package frontend

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

const requestsMax = 256 // concurrent requests

// Host runs the objects of this node.
type Host interface {
	Owns(ring.ShardID) bool
	Deliver(ring.ShardID, *host.Call)
	NewLane(yield func()) *host.Lane
	NoteUnsent(connection context.Context, bytes int)
	Sockets
}

// Owners is what this node knows about the owners of shards.
type Owners interface {
	Ring() *ring.Ring // nil while the cluster forms
	Hint(ring.GroupID) (h replica.Hint, ok bool)
}

// Members receives all traffic from other nodes except calls and requests.
type Members interface {
	// Connected is called when a node has opened a connection for Raft's frames.
	Connected(from ring.NodeID)
	// Heard is called with the epoch of the ring that a peer knows.
	Heard(ring.Epoch)
	Receive(from ring.NodeID, frame []byte) error
	ReceiveChunk(from ring.NodeID, chunk []byte) error
}

// Config holds the dependencies of a Frontend.
type Config struct {
	Node    ring.NodeID
	Version string
	Host    Host
	Owners  Owners
	Members Members
	Request func(context.Context, transport.Request) ([]byte, error) // answers a request
	// FindRunner hands a shard to a node whose program can run a method that this node's cannot. It
	// reports whether there was one.
	FindRunner func(ctx context.Context, s ring.ShardID, class, method string) bool
	// Relay, if set, may answer a call in place of this node's host, and reports whether it does.
	// stream identifies the caller's Ref.
	Relay func(stream uint64, c *host.Call) bool
	// Operators must be set if peers can have the role admin or deployer.
	Operators Operators
	Logger    *slog.Logger
}

// Frontend handles the calls and requests of all connections of a node. Its methods are safe for
// concurrent use.
type Frontend struct {
	cfg      Config
	log      *slog.Logger
	waiting  waitQueues
	next     [ring.MaxShards]atomic.Uint64 // the node that a shard is handed to, 0 if it is not
	stopping atomic.Bool
	requests chan struct{} // semaphore for concurrent requests

	ctx  context.Context // until Close
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu     sync.Mutex
	closed bool
}

// New returns the Frontend of a node. The caller must call Close after the last connection has
// ended.
func New(cfg Config) *Frontend {
	f := &Frontend{cfg: cfg, log: cfg.Logger, requests: make(chan struct{}, requestsMax)}
	f.ctx, f.stop = context.WithCancel(context.Background())
	f.waiting.host, f.waiting.patience = cfg.Host, f.patience
	return f
}

// Close cancels the background goroutines and waits for them.
func (f *Frontend) Close() {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	f.stop()
	f.wg.Wait()
}

// background runs fn on a goroutine that Close waits for. After Close it does nothing: an event
// that the host could not end may reply as late as that.
func (f *Frontend) background(fn func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.wg.Go(fn)
	}
}

// Stop keeps calls from waiting for an owner, because this node takes over no shard from now on.
func (f *Frontend) Stop() { f.stopping.Store(true) }

// Redirect sends the callers of a shard to the node that it is being handed to. A to of 0 ends the
// redirection.
func (f *Frontend) Redirect(s ring.ShardID, to ring.NodeID) { f.next[s].Store(uint64(to)) }

// Owner wraps o so that opening a shard also releases the calls that wait for it.
func (f *Frontend) Owner(o shard.Owner) shard.Owner { return owner{o, f} }

type owner struct {
	shard.Owner
	f *Frontend
}

// Opened implements shard.Owner.
func (o owner) Opened(l shard.Lease) {
	o.Owner.Opened(l)
	// Many calls may be waiting, and the driver must not block.
	o.f.background(func() { o.f.waiting.empty(l.Shard()) })
}

// Handshake decides whether a peer may connect to the node me, which belongs to cluster mine or to
// none.
func Handshake(me ring.Member, mine ring.ClusterID, h transport.Hello) transport.HelloReply {
	r := transport.HelloReply{Cluster: mine, Node: me.ID, Boot: me.Boot}
	switch {
	case !h.Cluster.IsZero() && h.Cluster != mine && !mine.IsZero():
		r.Error = fmt.Sprintf(
			"node %s at %s belongs to cluster %s, not to %s: check the addresses in --join, "+
				"--server or the client's seeds", me.ID, me.Addr, mine, h.Cluster)
	case h.WantNode != 0 && h.WantNode != me.ID:
		r.Error = fmt.Sprintf("node %s listens at %s, not node %s: the address now belongs to a different node",
			me.ID, me.Addr, h.WantNode)
	case h.Purpose != transport.PurposeCalls && h.Purpose != transport.PurposeSockets &&
		(h.Node == 0 || mine.IsZero() || h.Cluster != mine):
		r.Error = fmt.Sprintf("only members of cluster %s may connect for that purpose", mine)
	case h.Node == me.ID && h.Boot != me.Boot && h.Node != 0:
		r.Error, r.Code = fmt.Sprintf(
			"node %s is already running here: is a copy of its data directory in use?",
			me.ID), transport.CodeInUse
	}
	return r
}

// Handler returns the handler of an accepted connection.
func (f *Frontend) Handler(c *tcp.Conn) tcp.Handler {
	if c.Purpose() == transport.PurposeSockets {
		return &gateway{f: f, c: c, lines: map[uint64]*line{}}
	}
	s := newSession(f, c)
	switch c.Purpose() {
	case transport.PurposeCalls:
		s.lane = f.cfg.Host.NewLane(c.Yield)
	case transport.PurposeRaft:
		f.cfg.Members.Connected(c.Peer().Node)
	}
	s.streams = newStreams(f, s)
	return s
}

// Local returns the node as its own client sees it. Calls between objects of one node need no
// connection. The result implements inner.Local.
func (f *Frontend) Local() *Local { return &Local{f: f, streams: newStreams(f, nil)} }

// Local implements inner.Local.
type Local struct {
	f       *Frontend
	streams *streams
}

// Node implements inner.Local.
func (l *Local) Node() ring.NodeID { return l.f.cfg.Node }

// Call implements inner.Local.
func (l *Local) Call(c transport.Call, done func(transport.Reply)) {
	l.streams.call(&c, &delivery{done: done}, nil)
}

// Request implements inner.Local.
func (l *Local) Request(ctx context.Context, q transport.Request) (transport.Response, error) {
	b, err := l.f.cfg.Request(ctx, q)
	if err != nil {
		return transport.Response{}, err
	}
	return transport.Response{Body: b}, nil
}
