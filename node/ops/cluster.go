package ops

import (
	"context"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// Status is the answer to the request "status": msgpack on the wire, JSON on the command line.
type Status struct {
	Cluster  string `json:"cluster" msgpack:"cluster"`
	Epoch    uint64 `json:"epoch" msgpack:"epoch"`
	Shards   int    `json:"shards" msgpack:"shards"`
	Replicas int    `json:"replicas" msgpack:"replicas"`
	// How many more nodes may fail, whichever they are, before a shard or the system shard stops.
	Tolerates int `json:"tolerates" msgpack:"tolerates"`
	// The same for whole zones. It is 0 in a cluster without zones.
	ToleratesZones int `json:"tolerates_zones" msgpack:"tolerates_zones,omitempty"`
	// Shards without an owner as far as known.
	Unowned int          `json:"unowned" msgpack:"unowned"`
	Nodes   []NodeStatus `json:"nodes" msgpack:"nodes"`
	// Moves lists the replicas that are being added or removed; it is empty in a stable cluster.
	Moves []Move `json:"moves" msgpack:"moves"`
	// Quarantined lists at most 100 objects of each node.
	Quarantined []Quarantined `json:"quarantined,omitempty" msgpack:"quarantined,omitempty"`
	// UnownedShards lists the shards that Unowned counts.
	UnownedShards []int             `json:"unowned_shards,omitempty" msgpack:"unowned_shards,omitempty"`
	Halted        []HaltedReplica   `json:"halted,omitempty" msgpack:"halted,omitempty"`
	Refused       []RefusedMessages `json:"refused,omitempty" msgpack:"refused,omitempty"`
	// Differences are the classes in which the programs of the nodes differ, as during an update.
	Differences []ClassDifference `json:"differences,omitempty" msgpack:"differences,omitempty"`
	// Backup is the writer's report, or another node's if none writes; nil without --backup.
	Backup *BackupStatus `json:"backup,omitempty" msgpack:"backup,omitempty"`
	// Held is nil if nothing is held on the nodes that answer.
	Held *Holds `json:"held,omitempty" msgpack:"held,omitempty"`
	// Rebalancing is nil if none is in progress, or if the system shard's leader does not say.
	Rebalancing *Rebalancing `json:"rebalancing,omitempty" msgpack:"rebalancing,omitempty"`
	// Setup says that the command setup has founded the cluster, or the one it was restored from.
	Setup bool `json:"setup,omitempty" msgpack:"setup,omitempty"`
	// ClusterName is the answering node's --cluster-name, or else that of another member.
	ClusterName string `json:"cluster_name,omitempty" msgpack:"cluster_name,omitempty"`
	// WithoutMajority has the groups, each shard-N or system, of whose voters no majority answers.
	WithoutMajority []string `json:"without_majority,omitempty" msgpack:"without_majority,omitempty"`
}

// NodeStatus is one node as the answering node sees it.
type NodeStatus struct {
	ID      string `json:"id" msgpack:"id"`
	Addr    string `json:"addr" msgpack:"addr"`
	State   string `json:"state" msgpack:"state"` // joining, up, leaving, suspect or dead
	Version string `json:"version" msgpack:"version"`
	Owned   int    `json:"owned" msgpack:"owned"` // shards it serves now
	// What is wrong with its disk, if anything is.
	Disk string `json:"disk,omitempty" msgpack:"disk,omitempty"`
	// HTTP is where it serves its metrics; empty if it serves none or does not say.
	HTTP string `json:"http,omitempty" msgpack:"http,omitempty"`
	// HTTPURL is HTTP with http:// or https:// before it; empty if the node does not say.
	HTTPURL string `json:"http_url,omitempty" msgpack:"http_url,omitempty"`
	// Build is the version of the node's program; empty if the node does not say.
	Build string `json:"build,omitempty" msgpack:"build,omitempty"`
	// Encrypted says that the node accepts only encrypted connections.
	Encrypted bool `json:"encrypted,omitempty" msgpack:"encrypted,omitempty"`
	// Certificate says when the node's certificate expires, if that is soon.
	Certificate string `json:"certificate,omitempty" msgpack:"certificate,omitempty"`
	// Zone is empty if the node has none, or if it is silent and its zone is not known.
	Zone string `json:"zone,omitempty" msgpack:"zone,omitempty"`
	// ClusterName is the node's --cluster-name; empty if it has none, or is silent.
	ClusterName string `json:"cluster_name,omitempty" msgpack:"cluster_name,omitempty"`
	// Reports says that a suspect or dead node still reaches the others, although they cannot reach it.
	Reports bool `json:"reports,omitempty" msgpack:"reports,omitempty"`

	// Messages of the node's objects: those that wait, and those delivered since it started. They
	// tell an export whether any were under way.
	MessagesWaiting   int    `json:"-" msgpack:"messages_waiting,omitempty"`
	MessagesDelivered uint64 `json:"-" msgpack:"messages_delivered,omitempty"`
	// MessagesWithin counts those that were delivered within one class, by class.
	MessagesWithin map[string]uint64 `json:"-" msgpack:"messages_within,omitempty"`
}

// NodeInfo names a node by its ID and its --listen address as others reach it.
type NodeInfo struct {
	ID   string `json:"id" msgpack:"id"`
	Addr string `json:"addr" msgpack:"addr"`
}

// Quarantined is an object that does not run for a while, because the nodes that ran it died.
type Quarantined struct {
	Object string    `json:"object" msgpack:"object"`
	Method string    `json:"method" msgpack:"method"` // ran when the last node died
	Until  time.Time `json:"until" msgpack:"until"`
}

// HaltedReplica is a replica that does not work any more. Its group goes on without it while a
// majority works.
type HaltedReplica struct {
	Group string `json:"group" msgpack:"group"` // shard-N or system
	Node  string `json:"node" msgpack:"node"`
	Cause string `json:"cause" msgpack:"cause"`
}

// RefusedMessages counts the messages of one node that another one did not accept, since the
// receiver started.
type RefusedMessages struct {
	From string `json:"from" msgpack:"from"`
	By   string `json:"by" msgpack:"by"`
	// Refused counts impossible messages: the sender has a bug, or its machine has a fault.
	Refused uint64 `json:"refused" msgpack:"refused"`
	Dropped uint64 `json:"dropped" msgpack:"dropped"` // came faster than they could be handled
}

// ClassDifference is a class in which the programs of the nodes differ.
type ClassDifference = build.Difference

// NodeClass is one node's side of a ClassDifference.
type NodeClass = build.NodeClass

// Move is one replica that is being added or removed.
type Move struct {
	Group string `json:"group" msgpack:"group"` // shard-N or system
	Step  string `json:"step" msgpack:"step"`   // filling, leaving
	Node  string `json:"node" msgpack:"node"`
}

// WhereRequest is the body of the request "where".
type WhereRequest struct {
	Class string `msgpack:"class"`
	Key   string `msgpack:"key"`
}

// Where is the answer to "where".
type Where struct {
	Object   string     `json:"object" msgpack:"object"`
	Shard    uint32     `json:"shard" msgpack:"shard"`
	Epoch    uint64     `json:"epoch" msgpack:"epoch"`
	Token    uint64     `json:"token" msgpack:"token"` // 0 if no owner is known
	Owner    NodeInfo   `json:"owner" msgpack:"owner"`
	Replicas []NodeInfo `json:"replicas" msgpack:"replicas"`
}

// Checkup is one node's own view of the cluster's health.
type Checkup struct {
	Now time.Time `json:"now"` // by the node's clock
	// ClockIsFar says that this clock is far from the members' median, so the node expires nothing.
	ClockIsFar bool `json:"clock_is_far,omitempty"`
	// ClockIsWrong says that the node gives up its shards because of its clock.
	ClockIsWrong bool `json:"clock_is_wrong,omitempty"`
	// CutOff says that the node gives up its shards because it cannot reach one that others reach.
	CutOff bool `json:"cut_off,omitempty"`
	// Slow are the slow ones among this node and its peers, whose own checkups may come too late.
	Slow  []SlowNode `json:"slow,omitempty"`
	Files Files      `json:"files,omitzero"`
	// Unreached are the members that do not answer this node, though they may answer others.
	Unreached []string `json:"unreached"`
	Hot       []Hot    `json:"hot"`
	// OtherClusters count on the same addresses as this one.
	OtherClusters []OtherCluster `json:"other_clusters,omitempty"`
	// Restored says that this node founded its cluster from a restored directory.
	Restored bool `json:"restored,omitempty"`
	// BackupEnded is set if this node lacks --backup, although its cluster has had a backup.
	BackupEnded *EndedBackup `json:"backup_ended,omitempty"`
	// BackupUnset says that this node has neither a backup nor --backup none.
	BackupUnset bool `json:"backup_unset,omitempty"`
	// Insecure says that this node runs with --insecure.
	Insecure bool `json:"insecure,omitempty"`
	// AwaitsImport names one object of this node that is half imported, or whose alarm is held.
	AwaitsImport string `json:"awaits_import,omitempty"`
	// Closed are objects of this node whose rewind has not ended.
	Closed []Closed `json:"closed,omitempty"`
	// Notices are mistakes in the classes, such as a schema step that fails.
	Notices []string `json:"notices,omitempty"`
	// FailedAlarms are those in this node's shards, by class.
	FailedAlarms []FailedAlarms `json:"failed_alarms,omitempty"`
	// DroppedAlarms come only from nodes of 0.7.0, which do not keep failed alarms.
	DroppedAlarms []DroppedAlarm `json:"dropped_alarms,omitempty"`
	Uptime        time.Duration  `json:"uptime_ns,omitempty"`
	Certificates  []Certificate  `json:"certificates,omitempty"`
	Backup        *BackupStatus  `json:"backup,omitempty"` // nil without --backup

	Crowded  []Crowded `json:"crowded,omitempty"` // the worst first
	CPU      CPUQueue  `json:"cpu,omitzero"`
	Backlogs []Backlog `json:"backlogs,omitempty"`
	DueWork  *DueWork  `json:"due_work,omitempty"`

	DelayedMoves []DelayedMove `json:"delayed_moves,omitempty"`
	// Laggards are those of the groups that this node leads.
	Laggards    []Laggard    `json:"laggards,omitempty"`
	Replication *Replication `json:"replication,omitempty"`

	// FailingCount is how much of this node's work has been failing for FailingTime. FailingWork
	// has the sorts that began first.
	FailingCount int           `json:"failing_count,omitempty"`
	FailingWork  []FailingWork `json:"failing_work,omitempty"`
	// Unserved names one object of each class that this node does not know, and whose alarms or
	// schedules are due here.
	Unserved []string `json:"unserved,omitempty"`
	// Synced has the last methods that were synced in the middle, in the shards of this node.
	Synced []SyncedMethod `json:"synced,omitempty"`

	Workers *WorkersStatus `json:"workers,omitempty"` // nil without --workers
	// WorkersUnserved says that this node stores deployments, and runs without --workers.
	WorkersUnserved bool `json:"workers_unserved,omitempty"`
	// Outcomes are those of this node, and of the gateways that report to it.
	Outcomes []ProcessOutcomes `json:"outcomes,omitempty"`

	Web *WebStatus `json:"web,omitempty"` // nil without a web port

	Usage Usage `json:"usage,omitzero"`
}

// Usage is how much of its disk and memory a node uses, in bytes. What is not known is 0.
type Usage struct {
	DiskFree    uint64 `json:"disk_free"`
	DiskTotal   uint64 `json:"disk_total"`
	DiskIsLow   bool   `json:"disk_is_low"`
	Memory      int64  `json:"memory"`       // resident, without child processes
	MemoryLimit int64  `json:"memory_limit"` // of the container, or else of the machine
}

// WebStatus is what a node has found when it tried its own web port.
type WebStatus struct {
	Failure string `json:"failure,omitempty"` // why a request has failed
	// Unordered are names whose first certificate is on its way. Uncovered are those that have
	// none, and get none.
	Unordered []string `json:"unordered,omitempty"`
	Uncovered []string `json:"uncovered,omitempty"`
}

// WorkersStatus is what a process with --workers says of itself. Readers see it, so it has no text
// that a Worker's code has made.
type WorkersStatus struct {
	Deployment uint64 `json:"deployment"` // the number of the one that it runs
	// Behind says that it has been unable to ask for a newer one, or to fetch it, for a while.
	Behind         bool   `json:"behind,omitempty"`
	IsolatesBroken uint64 `json:"isolates_broken"`
	// WaitUntilCut and StreamsCut count the promises and streams that were cut off unfinished.
	WaitUntilCut uint64 `json:"wait_until_cut,omitempty"`
	StreamsCut   uint64 `json:"streams_cut,omitempty"`
	// Loaded, Unloadable and Breaking name running versions, as in "version ID of WORKER". Loaded
	// is empty for a gateway.
	Loaded     []string `json:"loaded,omitempty"`
	Unloadable []string `json:"unloadable,omitempty"`
	Breaking   []string `json:"breaking,omitempty"`

	Memory   WorkersMemory   `json:"memory,omitzero"`
	Isolates WorkersIsolates `json:"isolates,omitzero"`
	Triggers WorkersTriggers `json:"triggers,omitzero"`
	// NoToken says that a node serves the admin API without a token.
	NoToken bool `json:"no_token,omitempty"`
	// Exposed is the Worker that answers visitors despite workers_dev = false, if one is known to.
	Exposed string `json:"exposed,omitempty"`
	// Progress has an entry for each Worker.
	Progress map[string]WorkerProgress `json:"progress,omitempty"`
	// While a running version uses V8, NodeJS is the version of Node.js, or NoV8 says what it
	// lacks.
	NodeJS string `json:"nodejs,omitempty"`
	NoV8   string `json:"no_v8,omitempty"`
	// Uploaded names the classes with objects from Cloudflare that await their Worker.
	Uploaded []string `json:"uploaded,omitempty"`
	// InterruptedRemovals names the Workers whose undeploy --delete-data must be repeated.
	InterruptedRemovals []string `json:"interrupted_removals,omitempty"`
	// MissingSecrets has the secrets that an import has left without a value, by Worker.
	MissingSecrets map[string][]string `json:"missing_secrets,omitempty"`
	// UnservedEmail comes only from the owner of the table of deployments.
	UnservedEmail []UnservedEmail `json:"unserved_email,omitempty"`
	// Heavy names the Workers on QuickJS that have recently spent seconds in long steps.
	Heavy []string `json:"heavy,omitempty"`
	// Email is zero without --email-domains.
	Email WorkersEmail `json:"email,omitzero"`
}

// WorkerProgress is what has become of the instances of one Worker's objects.
type WorkerProgress struct {
	Older int `json:"older,omitempty"` // objects that still run code which was replaced
	// CutOff counts the instances that have ended with work, by the setting that avoids it.
	CutOff map[string]uint64 `json:"cut_off,omitempty"`
}

// WorkersIsolates is the state of the isolates of a process.
type WorkersIsolates struct {
	Open         int      `json:"open"`
	Apart        int      `json:"apart"`     // those for slow objects and for culprits
	Instances    int      `json:"instances"` // objects and requests
	LargestBytes int      `json:"largest_bytes"`
	Evicted      uint64   `json:"evicted"`            // idle instances, so far
	WaitSeconds  float64  `json:"wait_seconds"`       // of all steps for their isolates
	Holders      []string `json:"holders,omitempty"`  // their steps have run for seconds
	Culprits     []string `json:"culprits,omitempty"` // objects, if isolates keep breaking
	// Unsupported has the missing features and ignored options that running versions have used,
	// each with its position in the source. Secrets and quoted values are left out.
	Unsupported []string `json:"unsupported,omitempty"`
}

// WorkersMemory is the state of the budget of --workers-budget.
type WorkersMemory struct {
	Budget   int            `json:"budget"`
	Bytes    map[string]int `json:"bytes"`              // by their use, such as "isolates"
	Waiting  int            `json:"waiting"`            // operations that wait for room
	Refused  uint64         `json:"refused"`            // operations, so far
	Refusing bool           `json:"refusing,omitempty"` // one was refused in the last minutes

	CacheHits    uint64 `json:"cache_hits,omitempty"` // matches of the Cache API, so far
	CacheMisses  uint64 `json:"cache_misses,omitempty"`
	CacheDropped uint64 `json:"cache_dropped,omitempty"` // responses for which it had no room
}

// Certificate describes a certificate or a token that a node uses; see secure.State.
type Certificate struct {
	Kind      string    `json:"kind"`
	NotBefore time.Time `json:"not_before,omitzero"`
	NotAfter  time.Time `json:"not_after,omitzero"`
	// Expiring says when it expires, if that is soon or past.
	Expiring string `json:"expiring,omitempty"`
	Failed   string `json:"failed,omitempty"` // why the files now on disk are not in use
	// Only a certificate of --acme has these. Its Failed says why the last order has failed.
	Name   string `json:"name,omitempty"`
	Advice string `json:"advice,omitempty"`
}

// FailedAlarms sums up the alarms of one class that were set aside.
type FailedAlarms struct {
	Class   string        `json:"class"`
	Count   int           `json:"count"`
	Partial bool          `json:"partial,omitempty"` // there are more than Count
	Some    []FailedAlarm `json:"some"`
}

// FailedAlarm is an alarm that failed its last retry, or whose class has no handler.
type FailedAlarm struct {
	Object string    `json:"object"`
	At     time.Time `json:"at"`
	Error  string    `json:"error"` // truncated if it is long
}

// DroppedAlarm is a failed alarm that is lost.
type DroppedAlarm struct {
	Object string    `json:"object"`
	At     time.Time `json:"at"`
}

// SyncedMethod is a method that has filled its batch or its outbox, and was synced.
type SyncedMethod struct {
	Object string    `json:"object"`
	Method string    `json:"method"`
	At     time.Time `json:"at"`
}

// Hot is an object that refused calls because too many waited.
type Hot struct {
	Object  string `json:"object"`
	Refused int    `json:"refused"` // in the last five minutes, as far as the node remembers
}

// Status returns the state of the cluster.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	return askMsgpack[Status](ctx, c, "status", nil)
}

// Self returns what a node says of itself. Use it with At.
func (c *Client) Self(ctx context.Context) (*NodeStatus, error) {
	return askMsgpack[NodeStatus](ctx, c, "self", nil)
}

// Checkup returns one node's view of the cluster's health. Use it with At.
func (c *Client) Checkup(ctx context.Context) (*Checkup, error) {
	return askJSON[Checkup](ctx, c, "checkup", struct{}{})
}

// Where returns the shard of an object, with its replicas and its owner.
func (c *Client) Where(ctx context.Context, id actor.ID) (*Where, error) {
	return askMsgpack[Where](ctx, c, "where", WhereRequest{Class: id.Class, Key: id.Key})
}

// Ring returns the newest ring that a node knows.
func (c *Client) Ring(ctx context.Context) (*ring.Ring, error) {
	b, err := c.ask(ctx, "ring", func() ([]byte, error) { return nil, nil })
	if err != nil {
		return nil, err
	}
	r, err := ring.Decode(b)
	return r, unreadable("ring", err)
}

// TailWait is how long a node waits for a record before it answers that there is none. It must stay
// below the request timeout of two seconds.
const TailWait = time.Second

// RequestTailAdd brings a tail.Batch from a gateway to a node.
const RequestTailAdd = "tail.add"

// Tail returns the next records of one node. Use it with At.
func (c *Client) Tail(ctx context.Context, q *tail.Question) (*tail.Answer, error) {
	return askJSON[tail.Answer](ctx, c, "tail", q)
}

// Leave makes the node with the given ID leave the cluster. It returns once that has begun. A
// repetition changes nothing, because no other node ever gets the ID.
func (c *Client) Leave(ctx context.Context, node string) error {
	return c.depart(ctx, "leave",
		node)
}

// noticeTime is how long the cluster's leader may take to learn what Status shows at once: that a
// node is dead, and who has its shards now. It is twice control.AliveTime.
const noticeTime = 6 * time.Second

// Remove is Leave for a node that is dead. If the node does not answer, a refusal is final only
// after some seconds. Otherwise Remove would fail just when the diagnosis advises it.
func (c *Client) Remove(ctx context.Context, node string) error {
	ctx, cancel := c.limitTime(ctx)
	defer cancel()
	isRefusal := func(err error) bool { return answered(err) && !Passes(err) }
	err := c.depart(ctx, "remove", node)
	if !isRefusal(err) || !c.isSilent(ctx, node) {
		return err
	}
	end := time.Now().Add(noticeTime)
	for isRefusal(err) && time.Now().Before(end) && sleep.For(ctx, 200*time.Millisecond) == nil {
		err = c.depart(ctx, "remove", node)
	}
	return err
}

// isSilent reports whether a node is known to be a member that does not answer.
func (c *Client) isSilent(ctx context.Context, node string) bool {
	s, err := c.Status(ctx)
	return err == nil && slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool {
		return n.ID == node && (n.State == "dead" || n.State == "suspect")
	})
}

func (c *Client) depart(ctx context.Context, name, node string) error {
	id, err := ring.ParseNodeID(node)
	if err == nil {
		_, err = c.ask(ctx, name, func() ([]byte, error) { return msgpack.Marshal(uint64(id)) })
	}
	return err
}

// SlowNode is a node that is alive, but too slow to serve well.
type SlowNode struct {
	Node string `json:"node"`
	// Network and Disk say which is much slower than that of the others, who take over its shards.
	Network bool `json:"network,omitempty"`
	Disk    bool `json:"disk,omitempty"`
	// Narrow is the rate, in bytes per second, at which its links were full while others were much
	// wider. It is 0 unless the node gives up its shards for that.
	Narrow int64 `json:"narrow_bytes_per_second,omitempty"`
	// Recovering says that the signs have gone, but not for long enough.
	Recovering bool `json:"recovering,omitempty"`
	// Far says that its round trips outlast a lease, whether or not the others are quicker.
	Far       bool          `json:"far,omitempty"`
	RoundTrip time.Duration `json:"round_trip_ns"`
	Fsync     time.Duration `json:"fsync_ns"`
	// Hears are nodes that answer it, however late. Only its own checkup has them.
	Hears []string `json:"hears,omitempty"`
}
