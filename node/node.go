package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/internal/backup"
	"github.com/ringfence/ringfence/node/internal/bootstrap"
	"github.com/ringfence/ringfence/node/internal/frontend"
	"github.com/ringfence/ringfence/node/internal/handover"
	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/node/internal/heal"
	"github.com/ringfence/ringfence/node/internal/overlap"
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/node/internal/rewind"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Node is one process of a cluster. Create it with New, and call Run once.
type Node struct {
	nodeSlot

	cfg    Config
	log    *slog.Logger
	self   ring.Member // as others reach it; GossipAddr is empty before Run
	ln     net.Listener
	httpLn net.Listener // nil without --http

	engine    *store.Engine
	host      *host.Host
	client    *client.Client
	frontend  *frontend.Frontend
	bootstrap *bootstrap.Bootstrap
	admin     *admin.Admin
	backup    *backup.Service
	rewinds   *rewind.Service
	healer    *heal.Healer
	workers   *deploy.Service
	vault     *vault.Service
	tokens    *tokens.Service
	operators operators
	refusals  *peers.Refusals
	overlaps  *overlap.Watcher
	times     *admin.Times
	build     *build.Build
	work      handover.Work    // nil without Workers
	noteStop  func()           // likewise
	overlay   *overlay.Overlay // nil without wiring.Config.From

	security security
	mark     mark
	known    *known
	inbound  *inbound
	server   atomic.Pointer[tcp.Server]        // nil before Run
	handover atomic.Pointer[handover.Handover] // nil before the node belongs to a cluster
	serving  chan struct{}
	stopping chan struct{}
	// workBegins is closed when the bucket has named no successor, or has not answered in time.
	workBegins chan struct{}

	isCurable  atomic.Bool // the node stops in order to rebuild its directory
	wasDamaged bool        // at its start

	mu      sync.Mutex
	failure error // why the node ends
	stop    context.CancelCauseFunc
}

// closeUnusedHost ends the goroutines of a host that has run no event, and so has none to drain.
func (n *Node) closeUnusedHost() { _ = n.host.Close(context.Background()) }

// ID is the node's identity. It never changes.
func (n *Node) ID() ring.NodeID { return n.self.ID }

// Addr is the node's --listen address as others reach it.
func (n *Node) Addr() string { return n.self.Addr }

// LocalAddr is the node's --listen address as this machine reaches it. Addr may lead elsewhere:
// behind NAT, or after the machine has got another address.
func (n *Node) LocalAddr() string {
	at, err := netip.ParseAddrPort(n.ln.Addr().String())
	if err != nil || !at.Addr().IsUnspecified() {
		return n.ln.Addr().String()
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(int(at.Port())))
}

// GossipAddr is the node's --gossip address as others reach it; empty before Run.
func (n *Node) GossipAddr() string {
	if g := n.known.gossip.Load(); g != nil {
		return g.Addr()
	}
	return ""
}

// Client calls objects of the cluster from this process. Calls of objects on this node need no
// connection. Calls made before the node knows a ring wait for one. The client belongs to the node
// and ends with it: do not close it.
func (n *Node) Client() *client.Client { return n.client }

// Serving is closed once the node knows a ring, and an owner of every shard that it has a replica
// of.
func (n *Node) Serving() <-chan struct{} { return n.serving }

// Close releases what New opened. Call it only if Run is not called.
func (n *Node) Close() error {
	n.closeUnusedHost()
	n.client.Close()
	n.frontend.Close()
	n.overlay.Close()
	return errors.Join(n.closeListeners(), n.engine.Close())
}

// end stops the node and records err, if any, as the cause. After a power loss every error is a
// consequence of it, and is recorded as ErrPowerLoss.
func (n *Node) end(err error) {
	if err != nil {
		if n.cfg.isPowerOff() {
			err = wiring.ErrPowerLoss
		}
		n.mu.Lock()
		if n.failure == nil {
			n.failure = err
		}
		n.mu.Unlock()
	}
	n.stop(err)
}

// failed returns the error that stopped the node, or nil if it runs or stops normally.
func (n *Node) failed() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.failure
}

// Ready is closed once the node serves, and its replicas have caught up with their leaders. In a
// rolling update, the next node may stop then.
func (n *Node) Ready() <-chan struct{} { return n.admin.Ready() }
