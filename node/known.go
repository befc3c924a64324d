package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/internal/bootstrap"
	"github.com/ringfence/ringfence/node/internal/clockwatch"
	"github.com/ringfence/ringfence/node/internal/heal"
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/node/profile"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
)

// known is what this node knows about its cluster. It implements frontend.Owners and peers.Members.
type known struct {
	engine    *store.Engine
	bootstrap *bootstrap.Bootstrap
	clock     *clockwatch.Watch
	gossip    atomic.Pointer[gossip.Gossip]  // nil before Run
	ring      atomic.Pointer[ring.Ring]      // the newest one; package control sets it
	atStart   atomic.Pointer[ring.Ring]      // the one with which this process began
	former    atomic.Pointer[ring.Ring]      // on a returning node, the last one of its old ID
	driver    atomic.Pointer[replica.Driver] // nil before the node belongs to a cluster
}

func (k *known) Ring() *ring.Ring        { return k.ring.Load() }
func (k *known) Cluster() ring.ClusterID { return k.engine.Identity().Cluster }
func (k *known) Founders() []ring.Member { return k.bootstrap.Founders() }

func (k *known) View() gossip.View {
	if g := k.gossip.Load(); g != nil {
		return g.View()
	}
	return gossip.View{}
}

func (k *known) viewOf(id ring.NodeID) gossip.View {
	if g := k.gossip.Load(); g != nil {
		return g.ViewOf(id)
	}
	return gossip.View{}
}

func (k *known) clockIsFar() bool {
	g := k.gossip.Load()
	return g != nil && g.ClockIsFar()
}

func (k *known) compareClock() (s gossip.Standing, members int) {
	if g := k.gossip.Load(); g != nil {
		s = g.CompareClock()
	}
	if r := k.Ring(); r != nil && s == gossip.ClockAlone {
		members = len(r.Members())
	}
	return s, members
}

func (k *known) clockIsWrong() bool  { return k.clock.Judge() == clockwatch.Wrong }
func (k *known) clockIsUnsafe() bool { return k.clock.Judge() != clockwatch.Right }

func (k *known) alive() (ids []ring.NodeID) {
	for _, m := range k.View().Members {
		ids = append(ids, m.ID)
	}
	return ids
}

func (k *known) Hint(g ring.GroupID) (h replica.Hint, ok bool) {
	if d := k.driver.Load(); d != nil {
		return d.Hint(g)
	}
	return h, false
}

func (k *known) shardOf(id actor.ID) ring.ShardID {
	return ring.ShardOf(id.Class, id.Key, k.engine.Identity().Shards)
}

func (k *known) epoch() ring.Epoch {
	if r := k.Ring(); r != nil {
		return r.Epoch()
	}
	return 0
}

// visibleMembers returns the other nodes of this cluster that gossip shows. The ring may lack them.
func (k *known) visibleMembers() (out []ring.Member) {
	id := k.engine.Identity()
	for _, m := range k.View().Members {
		if m.ID != id.Node && m.Meta.Cluster == id.Cluster {
			out = append(out, ring.Member{ID: m.ID, Addr: m.Meta.Listen})
		}
	}
	return out
}

// gossipAddrs returns the gossip addresses of the ring's other members.
func (k *known) gossipAddrs() []string {
	r := cmp.Or(k.Ring(), k.former.Load())
	if r == nil {
		return nil
	}
	return otherGossipAddrs(r, k.engine.Identity().Node)
}

func otherGossipAddrs(r *ring.Ring, self ring.NodeID) (out []string) {
	for _, m := range r.Members() {
		if m.ID != self && m.GossipAddr != "" {
			out = append(out, m.GossipAddr)
		}
	}
	return out
}

// controlPeers implements control.Peers with connections that stay open. Reports must not queue
// behind large responses: a member counts as dead after control.AliveTime without one.
type controlPeers struct{ *peers.Peers }

func (p controlPeers) Ask(ctx context.Context, id ring.NodeID, name string,
	body []byte) ([]byte, error) {
	return p.AskUrgently(ctx, id, name, body)
}

// inbound passes on what other nodes send. It implements frontend.Members.
type inbound struct {
	known    *known
	refusals *peers.Refusals
	peers    atomic.Pointer[peers.Peers]     // nil before Run
	control  atomic.Pointer[control.Control] // nil before the node belongs to a cluster
}

// Connected implements frontend.Members. The node is reachable again, so broken links to it
// reconnect at once.
func (i *inbound) Connected(from ring.NodeID) { i.peers.Load().Reconnect(from) }

// Heard implements frontend.Members.
func (i *inbound) Heard(e ring.Epoch) {
	if c := i.control.Load(); c != nil {
		c.Heard(e)
	}
}

// Receive implements frontend.Members.
func (i *inbound) Receive(from ring.NodeID, frame []byte) error {
	d := i.known.driver.Load()
	if d == nil {
		return nil // Raft sends it again
	}
	taken, err := d.Receive(from, frame)
	if !taken {
		i.refusals.Drop(from)
	}
	return err
}

// ReceiveChunk implements frontend.Members.
func (i *inbound) ReceiveChunk(from ring.NodeID, chunk []byte) error {
	d := i.known.driver.Load()
	if d == nil {
		return errors.New("the node is starting")
	}
	err := d.ReceiveChunk(from, chunk)
	// Senders answer CodeBusy with a pause, and then with the first chunk alone.
	if errors.Is(err, replica.ErrBusy) || errors.Is(err, store.ErrSnapshotTooLarge) {
		err = transport.Refuse(transport.CodeBusy, "%v", err)
	}
	return err
}

func (i *inbound) unreachable(to ring.NodeID) {
	if d := i.known.driver.Load(); d != nil {
		d.Unreachable(to)
	}
}

// collectHandlers returns the handlers of requests by name, except those of package control.
func (n *Node) collectHandlers() map[string]func(context.Context, []byte) ([]byte, error) {
	answers := n.bootstrap.Requests()
	maps.Copy(answers, n.admin.Requests())
	maps.Copy(answers, n.backup.Requests())
	maps.Copy(answers, n.workers.Requests())
	maps.Copy(answers, n.tokens.Requests())
	answers[heal.Request] = n.healer.Answer
	answers[vault.Request] = n.vault.Answer
	answers[index.RequestFind] = n.answerFind
	answers[profile.Request] = profile.Handler(n.engine.Identity().Node)
	return answers
}

// requests returns the function that dispatches requests by name. The handlers of package control
// are available once the node belongs to a cluster.
func (n *Node) requests() func(context.Context, transport.Request) ([]byte, error) {
	answers := n.collectHandlers()
	return func(ctx context.Context, q transport.Request) ([]byte, error) {
		switch q.Name {
		case "leave", "remove", "moment", "moment.full", profile.Request: // others log for themselves
			n.operators.NoteChange(ctx, q.Name, "")
		}
		if answer := answers[q.Name]; answer != nil {
			return answer(ctx, q.Body)
		}
		c := n.inbound.control.Load()
		if c == nil {
			return nil, errors.New("the cluster is forming: this node has no ring yet")
		}
		if answer := c.Request(q.Name); answer != nil {
			if access.Request(q.Name) == access.Change {
				if err := transport.AwaitWithdrawal(ctx); err != nil {
					return nil, err
				}
			}
			return answer(ctx, q.Body)
		}
		return nil, fmt.Errorf("the request %q is not known here: this node runs version %s",
			q.Name, Version)
	}
}
