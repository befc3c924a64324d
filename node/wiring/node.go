package wiring

import (
	"context"
	"net/http"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport/client"
)

// Node is a node as Ringfence's own packages see it.
type Node interface {
	// Client and LocalAddr are those of the node.Node.
	Client() *client.Client
	LocalAddr() string

	// Ring returns the newest known ring, or nil before the first.
	Ring() *ring.Ring
	// Owned returns the shards that the node serves now, in ascending order.
	Owned() []ring.ShardID
	// Move hands one of the node's shards to another node, as every planned move does: callers see
	// no error. It waits for long events until ctx ends, for at most 10 minutes. If to is 0, the
	// target is the next node in the ring's order. Move returns the target. The ring's preferred
	// owner does not change, so the shard moves back within seconds. Move is meant for tests.
	Move(ctx context.Context, s ring.ShardID, to ring.NodeID) (ring.NodeID, error)
	// Stopping is closed when the node begins to hand its shards over and stop, which takes
	// DrainTimeout and a few seconds at most. With LeaveOnStop, that follows the leave.
	Stopping() <-chan struct{}

	// CheckFormat returns an error unless every member reads a format. A new kind of record or
	// request must pass it first.
	CheckFormat(ring.Format) error
	// ClockIsFar reports whether the node's clock is so far from the members' median that it
	// expires nothing.
	ClockIsFar() bool
	// StoreMark notes that the command setup has founded the cluster. Call it before another node
	// joins, because nodes remember that a cluster has no mark.
	StoreMark(context.Context) error

	// Tail returns the records that `tail` reads. The web port adds the requests of Workers.
	Tail() *tail.Hub
	// CopiedFrom returns the client of the cluster that Config.From names, or nil. The client ends
	// with the node.
	CopiedFrom() *client.Client
	// Console serves the console and /v1/admin/ to token holders, for the web port at ConsoleHost.
	// No request counts as one from this machine.
	Console() http.Handler
	// Tokens returns the cluster's tokens.
	Tokens() *tokens.Service
	// Uploads returns the part of the vault in which Cloudflare's API keeps its state.
	Uploads() *vault.Client
}

// NodeSlot stores a Node in the node.Node that embeds it.
type NodeSlot struct{ wired Node }

// NewNodeSlot returns a slot that holds n.
func NewNodeSlot(n Node) NodeSlot { return NodeSlot{n} }

func (s *NodeSlot) node() Node { return s.wired }

// Of returns the Node within a *node.Node.
func Of(n interface{ node() Node }) Node { return n.node() }
