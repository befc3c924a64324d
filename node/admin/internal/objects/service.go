package objects

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/internal/changes"
	"github.com/ringfence/ringfence/node/internal/scope"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
)

// Host gives access to the objects of the shards that this node owns.
type Host interface {
	HasClass(string) bool
	IsFamily(class string) bool
	Tail() *tail.Hub
	Stored(ring.ShardID) (r shard.Reader, t shard.Token, ok bool)
	Look(ring.ShardID, actor.ID) (active bool, running []string)
	OpenSockets(ring.ShardID, actor.ID) int
	Evict(ring.ShardID, actor.ID) bool
	Authorize(context.Context, actor.Access) *actor.Error
}

// Changes makes operators' changes to the objects of shards that this node owns.
type Changes interface {
	Ticket(s ring.ShardID, id actor.ID, life time.Duration) (host.Ticket, *actor.Error)
	Change(context.Context, ring.ShardID, actor.ID, *host.Change) (host.Outcome, *actor.Error)
}

// Peers are the other nodes.
type Peers interface {
	Ask(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)
	AskOften(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)
	Address(ring.NodeID) string // "" if it is not known
}

// Config is all that a Service may use of its node. The functions may be called at any time, even
// before the node runs.
type Config struct {
	Node      ring.NodeID
	Version   string
	Encrypted bool // the cluster uses certificates
	Classes   []actor.Class
	Described []actor.Class // the subset that operators see
	Stock     []string      // names of the classes that every program includes
	Logger    *slog.Logger

	Host      Host
	Changes   Changes
	Rewinds   Rewinds
	Work      Work
	Workers   Workers      // nil: the requests about deployments are refused
	Vault     Vault        // may be nil
	Guard     *scope.Guard // may be nil if there are no tokens
	ChangeLog *changes.Log // may be nil

	Copy         func(ring.ShardID) shard.Reader // reads this node's replica
	Holds        func(ring.ShardID) (Holds, *actor.Error)
	NoteExport   func(ring.ShardID)                    // see host.Host; may be nil
	FailedAlarms func() ([]stored.FailedAlarms, error) // nil: none

	Client        func() *client.Client          // calls objects
	Ring          func() *ring.Ring              // nil before the first one
	View          func() gossip.View             // of the other nodes
	Peers         func() Peers                   // nil before the node runs
	Owner         func(ring.ShardID) ring.NodeID // as far as this node knows
	ClockIsFar    func() bool                    // see host.Options; may be nil
	CheckUpgraded func() error                   // fails in a mixed-version cluster; may be nil
}

// Service runs the operations on objects for one node. Its methods are safe for concurrent use.
type Service struct {
	cfg        Config
	describe   func() classes // describes the classes; computed on first use
	reading    chan struct{}  // semaphore: one "tables" request at a time
	querying   chan struct{}  // semaphore: one "sql" request at a time
	operations map[string]*operation
	views      views
}

// New returns the Service of a node.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, reading: make(chan struct{}, 1), querying: make(chan struct{}, 1)}
	s.describe = sync.OnceValue(s.describeClasses)
	s.operations = s.allOperations()
	return s
}

// members returns nil until the node belongs to a cluster and can reach its peers.
func (s *Service) members() []ring.Member {
	if r := s.cfg.Ring(); r != nil && s.cfg.Peers() != nil {
		return r.Members()
	}
	return nil
}

func (s *Service) checkUpgraded() error {
	if s.cfg.CheckUpgraded == nil {
		return nil
	}
	return s.cfg.CheckUpgraded()
}
