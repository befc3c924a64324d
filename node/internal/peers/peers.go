package peers

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// DefaultSnapshotRate is the default of Config.SnapshotRate.
const DefaultSnapshotRate = 64 << 20

// Config identifies this node and its source of membership information.
type Config struct {
	Node    ring.NodeID
	Boot    ring.BootID
	Members Members
	Dial    func(ctx context.Context, addr string) (net.Conn, error) // nil: TCP
	// Security secures what Dial returns; nil leaves it as it is.
	Security tcp.Security
	// Check is tcp.DialOptions.Check.
	Check func(addr string, purpose transport.Purpose, r transport.HelloReply) error
	// SnapshotRate is how many bytes of snapshots a second go to all other nodes together.
	SnapshotRate int
	// Heard is called with the epoch of the ring that another node knows.
	Heard func(ring.Epoch)
	// Unreachable is called when the link for Raft's frames to a node breaks.
	Unreachable func(ring.NodeID)
	Logger      *slog.Logger
	// ViewOf returns gossip's view of one node, for each request. The default is Members.View.
	ViewOf func(ring.NodeID) gossip.View
}

// Members is what this node knows about its cluster and the nodes in it.
type Members interface {
	Cluster() ring.ClusterID // zero if there is none yet
	Ring() *ring.Ring        // nil if there is none yet
	View() gossip.View
	Founders() []ring.Member // of the cluster; nil if they are not known
}

// Peers holds the links to other nodes. It implements replica.Network. All methods are safe for
// concurrent use.
type Peers struct {
	cfg  Config
	log  *slog.Logger
	ctx  context.Context // until Close
	stop context.CancelFunc
	wg   sync.WaitGroup

	often     tcp.Pool      // for AskOften
	snapshots *places       // for outgoing snapshots
	urgent    tcp.Pool      // for AskUrgently
	rate      *throttle     // of all snapshots together
	sent      atomic.Uint64 // bytes of snapshots
	delivered atomic.Uint64 // of those, the accepted ones

	mu      sync.Mutex
	links   map[linkKey]*tcp.Link
	probing map[ring.NodeID]bool   // nodes that Moved is probing
	found   map[ring.NodeID]string // where Moved found them, which the ring does not know yet
	removed []ring.NodeID          // the latest that have left the ring
}

type linkKey struct {
	node    ring.NodeID
	purpose transport.Purpose
	urgent  bool // see SendUrgent
}

// New returns the links of a node, none of which is open. The caller must call Close.
func New(cfg Config) *Peers {
	if cfg.ViewOf == nil {
		cfg.ViewOf = func(ring.NodeID) gossip.View { return cfg.Members.View() }
	}
	ctx, stop := context.WithCancel(context.Background())
	return &Peers{
		cfg: cfg, log: cfg.Logger, ctx: ctx, stop: stop,
		snapshots: newPlaces(),
		rate:      newThrottle(cmp.Or(cfg.SnapshotRate, DefaultSnapshotRate), replica.ChunkBytes),
		links:     make(map[linkKey]*tcp.Link),
		probing:   make(map[ring.NodeID]bool),
		found:     make(map[ring.NodeID]string),
	}
}

// Close closes all links and waits for the goroutines that use them.
func (p *Peers) Close() {
	p.stop()
	p.mu.Lock()
	links := p.links
	p.links = nil
	p.mu.Unlock()
	for _, l := range links {
		l.Close()
	}
	p.often.Close()
	p.urgent.Close()
	p.wg.Wait()
}

// link returns the link to a node for a purpose, creating it on first use. It returns nil after
// Close.
func (p *Peers) link(k linkKey) *tcp.Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil
	}
	to, purpose := k.node, k.purpose
	l := p.links[k]
	if l == nil {
		tried := false
		l = tcp.NewLink(tcp.LinkConfig{
			Addr: inTurn(func() []string {
				if tried && p.dropIfRemoved(k) {
					return nil
				}
				tried = true
				return p.addresses(to)
			}),
			Hello: func() transport.Hello { return p.hello(purpose, to) },
			Dial:  p.dialOptions(),
			Up: func(up bool) {
				if !up && k == raftKey(to) {
					p.cfg.Unreachable(to)
				}
			},
			Fail: func(err error) {
				p.log.Debug("peer unreachable", "peer", to, "error", err)
			},
		})
		p.links[k] = l
	}
	return l
}

// dropIfRemoved closes a broken link if neither the ring nor gossip has its node. Otherwise links
// to former members would dial forever. Both may be out of date, so the next use makes a new link.
func (p *Peers) dropIfRemoved(k linkKey) bool {
	r := p.cfg.Members.Ring()
	if r == nil {
		return false
	}
	_, member := r.Member(k.node)
	if member {
		return false
	}
	inView := slices.ContainsFunc(p.cfg.ViewOf(k.node).Members,
		func(m gossip.Member) bool { return m.ID == k.node })

	p.mu.Lock()
	defer p.mu.Unlock()
	if inView && !slices.Contains(p.removed, k.node) {
		return false
	}
	if l := p.links[k]; l != nil {
		delete(p.links, k)
		delete(p.found, k.node)
		p.wg.Go(l.Close)
	}
	return true
}

// inTurn returns a function that cycles through the addresses, starting with the first.
func inTurn(all func() []string) func() string {
	turn := 0
	return func() string {
		a := all()
		if len(a) == 0 {
			return ""
		}
		turn++
		return a[(turn-1)%len(a)]
	}
}

// Reconnect retries the broken links to a node at once. Call it when the node has shown that it is
// alive.
func (p *Peers) Reconnect(node ring.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for k, l := range p.links {
		if k.node == node && l.Conn() == nil {
			l.Kick()
		}
	}
}

// renew drops the links to a node that are not connected to addr; the next use makes new ones.
// Without this a link that is dialling another address would keep trying for two seconds. The
// caller holds the lock.
func (p *Peers) renew(node ring.NodeID, addr string) {
	for k, l := range p.links {
		if c := l.Conn(); k.node == node && (c == nil || c.RemoteAddr().String() != addr) {
			delete(p.links, k)
			p.wg.Go(l.Close)
		}
	}
}

func (p *Peers) hello(purpose transport.Purpose, want ring.NodeID) transport.Hello {
	return transport.Hello{
		Purpose:  purpose,
		Cluster:  p.cfg.Members.Cluster(),
		Node:     p.cfg.Node,
		Boot:     p.cfg.Boot,
		WantNode: want,
	}
}

func (p *Peers) dialOptions() tcp.DialOptions {
	return tcp.DialOptions{Handler: epochs{p.cfg.Heard}, Epoch: p.epoch, Net: p.cfg.Dial,
		Security: p.cfg.Security, Check: p.cfg.Check}
}

func (p *Peers) epoch() ring.Epoch {
	if r := p.cfg.Members.Ring(); r != nil {
		return r.Epoch()
	}
	return 0
}

// epochs handles frames that arrive on connections that this node opened. The connection itself
// passes on the answers; of all other frames only the epoch matters.
type epochs struct{ heard func(ring.Epoch) }

func (e epochs) Frame(_ *tcp.Conn, h transport.Header, _ []byte) { e.heard(h.Epoch) }
func (e epochs) Closed(*tcp.Conn, error)                         {}
