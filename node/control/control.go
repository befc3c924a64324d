package control

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	startPause = 100 * time.Millisecond // between two checks until the node serves
	servePause = time.Second            // and after that
)

// Groups are the Raft groups of this node.
type Groups interface {
	Hint(ring.GroupID) (h replica.Hint, ok bool)
	Facts(context.Context) ([]group.Facts, error) // of the groups that this node leads
	Start(context.Context, replica.GroupSpec) error
	Stop(context.Context, ring.GroupID) error
	Remove(context.Context, ring.GroupID) error
}

// Peers are the other nodes.
type Peers interface {
	Ask(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)
	AskAt(ctx context.Context, addr string, want ring.NodeID, name string,
		body []byte) ([]byte, error)
	Address(ring.NodeID) string // "" if it is not known
	Moved(node ring.NodeID, addr string)
}

// Gossip shows the other nodes.
type Gossip interface {
	View() gossip.View
	Changed() <-chan struct{}
	Foreign() error
}

// Config holds the dependencies and settings of a Control.
type Config struct {
	Self   ring.Member
	Zone   string // "" if the node names none
	Engine *store.Engine
	Groups Groups
	Peers  Peers
	Gossip Gossip
	Owner  shard.Owner // of all shards but the system shard

	First  *ring.Ring                 // of the cluster; nil on a node that joined it later
	Newest *atomic.Pointer[ring.Ring] // Control sets it; others read it
	// Followers are called with each newer ring, in this order. old is nil at the first one. The
	// ring is on disk and in Newest by then; the replicas that it places here start after that.
	Followers []func(old, r *ring.Ring)
	// Serving is closed once this node knows an owner of each shard that it has a replica of.
	Serving chan struct{}
	// Leads is told the lease of the system shard when this node gets it, and nil when it has
	// ended. It must not block, and may be nil.
	Leads func(shard.Lease)

	Seeds        bool                  // the node was told to join a cluster
	Moving       func() []ring.GroupID // groups that are being handed over
	Refuse       func(from ring.NodeID, what string)
	End          func(error) // ends the node; nil: it has left the cluster as it was asked to
	ReplaceAfter time.Duration
	Quarantine   time.Duration // of the data of departed replicas
	Plan         ring.PlanConfig
	Logger       *slog.Logger

	// Visible returns the other nodes of the cluster that gossip shows. It may be nil.
	Visible func() []ring.Member
	// CheckName refuses a --cluster-name that must not be admitted. It may be nil.
	CheckName func(name string) error
	// CheckAdmission refuses a node whose version must not be admitted. It may be nil.
	CheckAdmission func(*Admission) error

	LeavesOnStop bool // the node calls Leave when it is told to stop
	// Delivered returns the bytes of snapshots that other nodes have accepted from this one.
	Delivered func() uint64
}

// Control keeps a node's ring and replicas as the cluster wants them. Its methods are safe for
// concurrent use.
type Control struct {
	cfg       Config
	log       *slog.Logger
	sequencer *sequencer
	leader    *leader
	reporter  *reporter
	replicas  *replicas
	stops     stops
	news      chan ring.Epoch // epochs of newer rings on other nodes
	own       chan *ring.Ring // from this node's sequencer
}

// New returns the Control of a node that belongs to a cluster.
func New(cfg Config) (*Control, error) {
	c := &Control{
		cfg:  cfg,
		log:  cfg.Logger,
		news: make(chan ring.Epoch, 1),
		own:  make(chan *ring.Ring),
	}
	c.stops.boots = map[ring.NodeID]ring.BootID{}
	c.sequencer = newSequencer(&cfg, c.Publish)
	c.leader = &leader{cfg: &c.cfg, sequencer: c.sequencer}
	c.reporter = &reporter{cfg: &c.cfg, leader: c.leader}
	var err error
	c.replicas, err = newReplicas(&c.cfg, c.sequencer)
	return c, err
}

// Run works until ctx ends.
func (c *Control) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, loop := range [...]func(context.Context) error{
		c.sequencer.run, c.reporter.run, c.replicas.run, c.keepRing,
	} {
		wg.Go(func() {
			if err := loop(ctx); err != nil && !errors.Is(err, context.Cause(ctx)) {
				c.cfg.End(err)
			}
		})
	}
	wg.Wait()
}

// Heard notes that a peer knows a ring of epoch e.
func (c *Control) Heard(e ring.Epoch) {
	if r := c.cfg.Newest.Load(); r == nil && e > 0 || r != nil && e > r.Epoch() && r.IsPlausible(e) {
		select {
		case c.news <- e:
		default:
		}
	}
}

// Publish passes a committed ring from this node's sequencer to Run, which adopts it.
func (c *Control) Publish(ctx context.Context, r *ring.Ring) {
	select {
	case c.own <- r:
	case <-ctx.Done():
	}
}

// EndDeparted ends the replicas here that their groups have removed, without waiting for the next
// periodic check.
func (c *Control) EndDeparted(ctx context.Context) error {
	_, err := c.replicas.endAll(ctx)
	return err
}

func (c *Control) answerRing(context.Context, []byte) ([]byte, error) {
	r := c.cfg.Newest.Load()
	if r == nil {
		return nil, errors.New("the cluster is forming: this node has no ring yet")
	}
	return r.Encode(), nil
}
