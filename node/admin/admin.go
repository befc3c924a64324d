package admin

import (
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/admin/internal/httpport"
	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/node/admin/internal/objects"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/admin/internal/verify"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/internal/changes"
	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/node/internal/scope"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/ports"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// Names of the requests that an Admin answers.
const (
	requestStatus = "status"
	requestSelf   = "self"
	requestWhere  = "where"
	requestOwner  = "owner"
	requestHealth = "health"
)

var encodeJSON, decodeJSON = jsonbody.Encode, jsonbody.Decode

// Groups are the Raft groups of this node.
type Groups interface {
	Hint(ring.GroupID) (h replica.Hint, ok bool)
	Facts(context.Context) ([]group.Facts, error) // of the groups that this node leads
	History(context.Context, ring.GroupID) (shard.ReplicaHistory, error)
	Stats() replica.Stats
	DiskStall() time.Duration
}

// Host runs the objects of this node.
type Host interface {
	objects.Host
	Quarantined() []host.Quarantined
	Metrics() host.Metrics
}

// DataDir is the data directory.
type DataDir interface {
	Disk() store.Disk
	Stats() store.Stats
	Identity() store.Identity
	Replicas() ([]store.ReplicaRecord, error)
}

// Peers are the other nodes.
type Peers interface {
	objects.Peers
	SnapshotBytes() uint64 // total sent
}

// Config connects an Admin to its node. The functions may be called at any time, also before the
// node runs.
type Config struct {
	Node     ring.NodeID
	Addr     string // where the node listens, as others reach it
	HTTPAddr string // "" if it serves no HTTP
	// AdminToken is the bearer token for /v1/admin/. If it is "", only local requests are served.
	AdminToken  string
	NewestToken func() string // if not nil, it replaces AdminToken
	HTTPTLS     *tls.Config   // nil: the port speaks HTTP
	Origins     *origin.Rules // web origins that may send requests
	Version     string
	Build       *build.Build // of the node's program
	Expect      int          // --bootstrap-expect
	ClusterName string       // --cluster-name
	Classes     []actor.Class
	Described   []actor.Class // the subset that operators see
	Stock       []string      // names of the classes that the program has without asking for them
	Data        DataDir
	Files       func() ops.Files // may be nil
	IsRebuilt   bool             // the node has begun without any of its replicas
	Host        Host
	Changes     objects.Changes
	Rewinds     objects.Rewinds
	Work        Work
	Workers     Workers         // nil: the requests about deployments are refused
	Vault       objects.Vault   // may be nil
	Tokens      httpport.Tokens // may be nil
	Guard       *scope.Guard    // may be nil if there are no Tokens
	ChangeLog   *changes.Log    // may be nil
	Refusals    *peers.Refusals
	Times       *Times
	Serving     <-chan struct{} // closed once the node serves
	Unready     <-chan struct{} // see node.Config

	// IsNew reports whether the node was admitted and has never been ready; nil: it is not new.
	// NoteReady ends that state durably.
	IsNew     func() bool
	NoteReady func() error

	Preview deploy.Previewer // nil without --workers

	Client  func() *client.Client           // calls objects
	Ring    func() *ring.Ring               // nil before the first one
	Copy    func(ring.ShardID) shard.Reader // reads this node's copy of a shard
	Groups  func() Groups                   // nil before the node belongs to a cluster
	Peers   func() Peers                    // nil before the node runs
	View    func() gossip.View              // of the other nodes
	Network func() tcp.Stats
	// Applied returns how far each replica here has applied its log. It needs Groups.
	Applied func(context.Context) (map[ring.GroupID]uint64, error)
	Expires func() time.Time // of the node's certificate; nil if it encrypts nothing
	Notices func() []string  // mistakes in the classes; nil: none
	Failure func() error     // why the node ends; nil if it does not
	Logger  *slog.Logger

	ClockIsFar func() bool   // see host.Options; may be nil
	Queues     func() Queues // may be nil

	Bundler deploy.Bundler // nil without --workers
	// Holds is host.Host.OpenHolds.
	Holds func(ring.ShardID) (*host.Holds, *actor.Error)
	// NoteExport is host.Host.NoteExport. It may be nil.
	NoteExport func(ring.ShardID)

	// Reporting is control.Control.Reporting. It may be nil.
	Reporting func() []ring.NodeID

	Rebalancing  func() *ops.Rebalancing  // it or its result may be nil
	DelayedMoves func() []ops.DelayedMove // may be nil

	// CheckUpgraded returns an error unless all members run this release; nil: they do.
	CheckUpgraded func() error

	Zone  string            // --zone
	Zones func() ring.Zones // of all members, as far as known; nil: none

	// Certificates returns the states of all certificates and tokens of the process; nil: none.
	Certificates  func() []secure.State
	FailedAlarms  func() ([]stored.FailedAlarms, error) // nil: none
	SyncedMethods func() []host.SyncedMethod            // nil: none
	Web           *WebMetrics                           // nil without a web port
	CheckWeb      func(context.Context) *ops.WebStatus  // nil without a web port
	// ReadMark reports whether the command setup has founded the cluster; nil: it has not.
	ReadMark func(context.Context) (bool, error)
	// OtherClusters and Restored fill those fields of a checkup; nil: none.
	OtherClusters func() []ops.OtherCluster
	Restored      bool
	// Backup returns what this node knows of the backup. It or its result is nil without --backup.
	Backup func() *ops.BackupStatus
	// CheckBackup refreshes the parts of Backup that need a look at the bucket. It may be nil.
	CheckBackup func(context.Context)
	// BackupEnded and BackupUnset are for ops.Checkup. The function may be nil.
	BackupEnded func() *ops.EndedBackup
	BackupUnset bool
	// Insecure says that the node runs with --insecure.
	Insecure bool
}

// Admin serves operators' requests on one node. Its methods are safe for concurrent use.
type Admin struct {
	cfg     Config
	log     *slog.Logger
	objects *objects.Service
	catchUp catchUp
	layout  atomic.Pointer[layout]
	began   time.Time
	surveys surveys[*health.Facts]
	reached sync.Map // when each member last answered a ping: ring.NodeID → time.Time

	owners      ownerWatch
	unreachable atomic.Pointer[[]ring.NodeID] // see watchMembers
}

// New returns the Admin of a node.
func New(cfg Config) *Admin {
	t := cfg.Host.Tail()
	t.Node, t.Build = cfg.Node.String(), cfg.Version

	a := &Admin{cfg: cfg, log: cfg.Logger, began: time.Now()}
	a.objects = objects.New(objects.Config{
		Node:      cfg.Node,
		Version:   cfg.Version,
		Encrypted: cfg.Expires != nil,
		Classes:   cfg.Classes,
		Described: cfg.Described,
		Stock:     cfg.Stock,
		Logger:    cfg.Logger,

		Host:      cfg.Host,
		Changes:   cfg.Changes,
		Rewinds:   cfg.Rewinds,
		Work:      cfg.Work,
		Workers:   cfg.Workers,
		Vault:     cfg.Vault,
		Guard:     cfg.Guard,
		ChangeLog: cfg.ChangeLog,

		Copy:         cfg.Copy,
		Holds:        func(s ring.ShardID) (objects.Holds, *actor.Error) { return cfg.Holds(s) },
		NoteExport:   cfg.NoteExport,
		FailedAlarms: cfg.FailedAlarms,

		Client:        cfg.Client,
		Ring:          cfg.Ring,
		View:          cfg.View,
		Peers:         func() objects.Peers { return cfg.Peers() },
		Owner:         func(s ring.ShardID) ring.NodeID { return ring.NodeID(a.owner(s).Node) },
		ClockIsFar:    cfg.ClockIsFar,
		CheckUpgraded: cfg.CheckUpgraded,
	})
	a.catchUp.done = make(chan struct{})
	return a
}

// Objects returns the operations on objects, which the node's own services use too.
func (a *Admin) Objects() *objects.Service { return a.objects }

// Watch finds out whom this node reaches, for the probes and the status, until ctx ends.
func (a *Admin) Watch(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { a.watchMembers(ctx) })
	a.watchOwners(ctx)
}

// Requests returns the handlers for requests of operators and of other nodes, by name.
func (a *Admin) Requests() map[string]func(context.Context, []byte) ([]byte, error) {
	all := a.objects.Requests()
	maps.Copy(all, map[string]request.Handler{
		requestStatus:  a.answerStatus, // msgpack; it is JSON only over HTTP
		requestCheckup: a.answerCheckup,
		requestHealth:  a.answerHealth,
		requestSelf:    a.answerSelf,
		requestRelay:   a.answerRelay,
		requestWhere:   a.answerWhere,
		requestOwner:   a.answerOwner,
		requestApplied: a.answerApplied,
		build.Request:  a.answerBuild,

		ports.Request:           answerPorts,
		transport.RequestOwners: a.answerOwners,
		verify.RequestHistory:   a.answerHistory,
	})
	return all
}

// Owned returns the shards that this node serves now, in ascending order.
func (a *Admin) Owned() (out []ring.ShardID) {
	r, groups := a.cfg.Ring(), a.cfg.Groups()
	if r == nil || groups == nil {
		return nil
	}
	for i := range r.Shards() {
		s := ring.ShardID(i)
		if h, ok := groups.Hint(s.Group()); ok && h.Self && h.Open {
			out = append(out, s)
		}
	}
	return out
}
