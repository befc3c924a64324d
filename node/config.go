package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/replica/group"
)

// Version of this build, as `ringfence version` and `ringfence status` print it. Between releases
// it is the next version, followed by "-dev".
const Version = "0.8.0-dev"

// Config says how a node runs. Zero values mean the defaults named here. New checks the rest.
type Config struct {
	Data   string // data directory; required
	Listen string // address for calls, Raft and requests. Default 127.0.0.1:7420.
	Gossip string // address for gossip, TCP and UDP. Default: Listen's host, port + 1.
	// TLS is the directory that "ringfence cert init" or "ringfence cert issue node NAME" writes.
	// All connections of the node are then encrypted, and both ends need a certificate of the same
	// cluster. The files are read again when they change. If the directory has ca.key, the node
	// issues and renews its own certificate. Default: none, which only loopback addresses allow.
	TLS string
	// TLSLifetime is how long a certificate that the node issues itself is valid. Default 365 days.
	TLSLifetime time.Duration
	// Insecure lets Listen and Gossip be open to other machines without TLS, and to other users of
	// this machine. Anyone who reaches them can then read and change all data. RINGFENCE_INSECURE=1
	// in the environment does the same.
	Insecure bool
	// AdminToken is the bearer token that /v1/admin/ requires. Without one, it serves only this
	// machine, and on Linux only the node's user and root.
	AdminToken string
	// AdminTokenFile is a regular file with the token, in place of AdminToken. It is read again
	// when it changes. While it is empty or missing, the last token stays in use.
	AdminTokenFile string
	// HTTPTLS is a directory with tls.crt and tls.key, with which HTTP speaks HTTPS. They are read
	// again when they change.
	HTTPTLS string
	// ConsoleHost is the cluster's own DNS name. The web port serves the console there, no Worker
	// gets it, and new tokens have it as their address.
	ConsoleHost string
	// Interrupt, once closed, ends the wait of New for the names in Join. New then fails with
	// context.Canceled. It has no effect on Run.
	Interrupt <-chan struct{}
	// Origins lists other web sites whose pages may use /v1/admin/, such as
	// https://ops.example.com.
	Origins  []string
	HTTP     string // address for /healthz, /readyz and /metrics. Default: none.
	Lease    string // how an owner knows that it is one: LeaseClock (default) or LeaseQuorum
	Timing   string // "lan" (default) or "slow"; counts only when the cluster forms
	Replicas int    // copies of each shard; counts only when the cluster forms. Default 3.
	Shards   int    // counts only when the cluster forms. Default 24.
	// AdvertiseListen and AdvertiseGossip are how others reach Listen and Gossip. Default: as
	// bound.
	AdvertiseListen string
	AdvertiseGossip string
	// Join has the Gossip addresses of other nodes. A node that joins never forms a cluster by
	// itself.
	Join []string
	// BootstrapExpect nodes that list each other form one cluster. Default: 1 without Join; with
	// Join 0, which never forms a cluster.
	BootstrapExpect int
	// ClusterName keeps a new node out of other clusters: 1 to 63 letters, digits, dots, dashes and
	// underscores. The node forms a cluster only with nodes of that name. It joins a cluster of that
	// name, or else an unnamed one that Join reaches. A member stays in its cluster whatever the
	// name, so a rolling restart changes it. A node that its cluster has replaced does not return
	// under another name. Default: none; the node joins any cluster that it meets.
	ClusterName string
	// Zone names the nodes that may fail together, such as those of one data center: 1 to 63
	// letters, digits, dots and dashes. Once all members have one, the copies of each shard are
	// spread over the zones, and a node without one cannot join. Default: the node's last zone, or
	// none.
	Zone string
	// ReplaceAfter is how long a member may be dead before its replicas are rebuilt on other nodes.
	// The value of the node that runs the sequencer counts, so give all nodes the same. Default 5
	// minutes.
	ReplaceAfter time.Duration
	// DrainTimeout is how long this node takes at most to hand its shards over when it stops.
	// Then it cancels the events that still run. Other moves cut no work that is younger than this.
	// Default 25 seconds.
	DrainTimeout time.Duration
	// LeaveOnStop is for a machine whose disk goes with it. When Run's context ends, the node first
	// leaves the cluster, which takes as long as its replicas need to move. It just stops if the
	// other members cannot hold all replicas, or nothing has moved for DrainTimeout. On a directory
	// that has left, Run returns ErrRebuild, and the next node joins as a new one.
	LeaveOnStop bool
	// ReturnAfterLeave treats a directory that has left as LeaveOnStop does, but leaves at no stop.
	// It is for a platform that reuses the disk when it scales out again.
	ReturnAfterLeave bool
	// MovePause is how long this node may pause a busy shard to hand it over while it keeps
	// running. Longer events are not canceled: if they keep beginning, only the calls that begin
	// them wait, for about DrainTimeout at most. Default 4 seconds.
	MovePause time.Duration
	// Quarantine is how long the data of a replica is kept after its group has removed it, and the
	// files of a damaged database after it was rebuilt. Default 1 hour.
	Quarantine time.Duration
	// ScrubEvery is how often the node reads all its files to find damage. Default 1 week.
	ScrubEvery time.Duration
	// Restart, if not nil, is called before Run returns ErrRebuild. It should replace the process
	// with a new one, which then rebuilds the directory.
	Restart func()
	// SnapshotRate is how many bytes of snapshots this node sends in a second, to all others
	// together. It keeps a joining node from starving callers of network and disk bandwidth.
	// Default 64 MiB.
	SnapshotRate int
	// DiskReserve is the free space in bytes that the node keeps for deleting. A shard refuses new
	// data while a majority of its replicas has less. By default it grows with the node's data, from
	// 8 MiB to 1 GiB.
	DiskReserve int
	// MaxActivations is how many objects this node keeps in memory. Beyond it, idle ones are
	// evicted early. Default 200,000.
	MaxActivations int
	// SQLMemory is the budget in bytes for all SQL databases of the process: see
	// sqlite.SetMaxMemory. 0 leaves it as it is.
	SQLMemory int
	// Backup is where the cluster keeps its continuous backup: a directory that all nodes share, or
	// s3://BUCKET/PREFIX?endpoint=…&region=…. Give all nodes the same. Default: no backup. A
	// cluster that has had one reports its absence as a problem, unless this is "none".
	Backup string
	// BackupEvery is the time between two moments of the backup. Default 2 seconds.
	BackupEvery time.Duration
	// BackupKeep is how far back the moments reach. If it is negative, nothing is deleted. Default
	// 7 days.
	BackupKeep time.Duration
	// BackupKeyFiles are files with keys from `backup keygen`. The first key encrypts the backup
	// once all members have it; the others only decrypt. "none" asks for no encryption. A backup in
	// S3 needs one or the other, and so does a cluster whose backup was encrypted.
	BackupKeyFiles []string
	// IgnoreSuccessors are the IDs of clusters that do not end this node, although they were restored
	// with --replace from its cluster. The data directory remembers them. See [ErrReplaced].
	IgnoreSuccessors []string
	// Authorize may refuse requests that are about objects: see cmd.App. Default: none is refused.
	Authorize func(context.Context, actor.Access) error
	Logger    *slog.Logger

	// ReplicasSet and ShardsSet say that the values were set explicitly. Then the node refuses a
	// cluster that differs.
	ReplicasSet, ShardsSet bool

	//lint:ignore U1000 wiring.ConfigOf reaches it through a promoted method
	configSlot
	plan ring.PlanConfig // of the sequencer; tests make it faster
}

// DefaultListen is the default of Config.Listen.
const DefaultListen = "127.0.0.1:7420"

// The values of Config.Lease.
const (
	// LeaseClock relies on clocks with bounded drift. A majority has promised to elect no other
	// owner for a while.
	LeaseClock = "clock"
	// LeaseQuorum needs no clock. An owner asks a majority before a reply leaves.
	LeaseQuorum = "quorum"
)

func (c *Config) fill() error {
	if c.Data == "" {
		return errors.New("a node needs a data directory: pass --data DIR")
	}
	if c.Listen == "" {
		c.Listen = DefaultListen
	}
	host, port, err := splitAddr("--listen", c.Listen)
	if err != nil {
		return err
	}
	if c.Gossip == "" {
		next := port + 1
		if port == 0 {
			next = 0 // any free port
		}
		c.Gossip = net.JoinHostPort(host, strconv.Itoa(next))
	}
	if _, _, err := splitAddr("--gossip", c.Gossip); err != nil {
		return err
	}
	if c.HTTP != "" {
		if _, _, err := splitAddr("--http", c.HTTP); err != nil {
			return err
		}
	}
	if c.HTTP == "" && c.HTTPTLS != "" {
		return errors.New("--http-tls needs --http: give that an address, or leave both out")
	}
	if c.wired().Machine != nil && c.wired().Switch != nil {
		return errors.New("a node on a Machine has no Switch: leave it out")
	}
	for _, s := range c.Join {
		if _, p, err := splitAddr("--join", s); err != nil {
			return err
		} else if p == 0 {
			return fmt.Errorf("--join %s: the port is missing; use that of the seed's --gossip", s)
		}
	}
	if err := ring.CheckZone(c.Zone); c.Zone != "" && err != nil {
		return fmt.Errorf("--zone %q: %w", c.Zone, err)
	}
	if err := gossip.CheckClusterName(c.ClusterName); err != nil {
		return fmt.Errorf("--cluster-name %q: %w", c.ClusterName, err)
	}
	if err := cmp.Or(c.fillInsecure(), c.checkBackup()); err != nil {
		return err
	}
	return c.fillFormation()
}

// Check returns the error with which New would refuse c, as far as that does not depend on files.
func (c Config) Check() error { return c.fill() }

const maxFounders = 64

func (c *Config) fillFormation() error {
	if c.Shards == 0 && !c.ShardsSet {
		c.Shards = ring.DefaultShards
		// The check below must not refuse a number that nobody has chosen. The node may belong to a
		// cluster with enough shards, or be about to join one.
		if c.BootstrapExpect > c.Shards {
			c.Shards = 4 * min(c.BootstrapExpect, maxFounders)
		}
	}
	if c.Replicas == 0 && !c.ReplicasSet {
		c.Replicas = ring.DefaultReplicas
	}
	switch {
	case c.Shards < 1 || c.Shards > ring.MaxShards:
		return fmt.Errorf("--shards %d: want 1 to %d; 4 to 16 times the largest number of nodes "+
			"expected is a good choice", c.Shards, ring.MaxShards)
	case c.Replicas < 1 || c.Replicas > ring.MaxReplicas:
		return fmt.Errorf("--replicas %d: want 1 to %d; 3 survives the loss of one node",
			c.Replicas, ring.MaxReplicas)
	case c.BootstrapExpect < 0 || c.BootstrapExpect > maxFounders:
		return fmt.Errorf("--bootstrap-expect %d: want 1 to %d, the number of nodes that form "+
			"the cluster together", c.BootstrapExpect, maxFounders)
	case c.BootstrapExpect > c.Shards:
		return fmt.Errorf("--bootstrap-expect %d: with --shards %d at most %d nodes can share "+
			"the work; create the cluster with more shards", c.BootstrapExpect, c.Shards, c.Shards)
	}
	switch c.Lease {
	case "":
		c.Lease = LeaseClock
	case LeaseClock, LeaseQuorum:
	default:
		return fmt.Errorf("--lease %s: want clock or quorum", c.Lease)
	}
	if c.Timing == "" {
		c.Timing = "lan"
	}
	if _, err := timing(c.Timing); err != nil {
		return err
	}
	if c.SnapshotRate == 0 {
		c.SnapshotRate = wiring.DefaultSnapshotRate
	}
	if c.MaxActivations == 0 {
		c.MaxActivations = wiring.DefaultMaxActivations
	}
	if c.SQLMemory != 0 && c.SQLMemory < 1<<20 {
		return fmt.Errorf("--sql-memory %d: want at least 1MiB, or 0 for the default", c.SQLMemory)
	}
	if c.DiskReserve < 0 {
		return fmt.Errorf("--disk-reserve %d: want a size, or 0 for the default", c.DiskReserve)
	}
	if c.MaxActivations < 1 {
		return fmt.Errorf("--max-activations %d: want at least 1", c.MaxActivations)
	}
	if c.SnapshotRate < replica.ChunkBytes {
		return fmt.Errorf("--snapshot-rate %d: want at least %d bytes a second, "+
			"or a replica might never be filled", c.SnapshotRate, replica.ChunkBytes)
	}
	if c.ReplaceAfter == 0 {
		c.ReplaceAfter = wiring.DefaultReplaceAfter
	}
	if c.ReplaceAfter < control.AliveTime {
		return fmt.Errorf(
			"--replace-after %v: want at least %v, or a node would be replaced while it restarts",
			c.ReplaceAfter, control.AliveTime)
	}
	if c.DrainTimeout == 0 {
		c.DrainTimeout = wiring.DefaultDrainTimeout
	}
	if c.DrainTimeout < 0 {
		return fmt.Errorf("--drain-timeout %v: want at least 1ms, "+
			"which cancels running events at once when the node stops", c.DrainTimeout)
	}
	if c.MovePause == 0 {
		c.MovePause = wiring.DefaultMovePause
	}
	if c.MovePause < move.Long {
		return fmt.Errorf("--move-pause %v: want at least %v, or a busy shard could never move",
			c.MovePause, move.Long)
	}
	if c.Quarantine == 0 {
		c.Quarantine = wiring.DefaultQuarantine
	}
	if c.ScrubEvery == 0 {
		c.ScrubEvery = wiring.DefaultScrubEvery
	}
	if c.ScrubEvery < 0 {
		return fmt.Errorf("--scrub-every %v: want a positive time, such as 24h", c.ScrubEvery)
	}
	if c.Quarantine < 0 {
		return fmt.Errorf("--quarantine %v: want at least 0, which keeps nothing", c.Quarantine)
	}
	if c.BootstrapExpect == 0 && len(c.Join) == 0 {
		c.BootstrapExpect = 1
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return nil
}

// check compares the flags with the cluster that a data directory belongs to, and adopts the
// settings that are fixed for the cluster's life.
func (c *Config) check(id store.Identity) error {
	switch {
	case id.Shards == 0:
		return nil
	case id.Cluster.IsZero() &&
		(c.ShardsSet && c.Shards != id.Shards || c.ReplicasSet && c.Replicas != id.Replicas):
		return fmt.Errorf("data directory %s was restored with %d shards and %d replicas: leave "+
			"--shards and --replicas out, or give them to the command restore", c.Data, id.Shards,
			id.Replicas)
	case c.ShardsSet && c.Shards != id.Shards:
		return fmt.Errorf("--shards %d: data directory %s belongs to cluster %s, "+
			"which has %d shards; the number is fixed for a cluster's life: leave the flag out",
			c.Shards, c.Data, id.Cluster, id.Shards)
	case c.ReplicasSet && c.Replicas != id.Replicas:
		return fmt.Errorf(
			"--replicas %d: data directory %s belongs to cluster %s, which keeps %d "+
				"replicas: leave the flag out", c.Replicas, c.Data, id.Cluster, id.Replicas)
	}
	c.Shards, c.Replicas, c.Timing = id.Shards, id.Replicas, id.Timing
	return nil
}

func timing(name string) (group.Timing, error) {
	switch name {
	case "lan":
		return group.LANTiming, nil
	case "slow":
		return group.SlowTiming, nil
	}
	return group.Timing{}, fmt.Errorf("--timing %s: want lan or slow", name)
}

// splitAddr checks a host:port; port 0 means any free one.
func splitAddr(flag, s string) (host string, port int, err error) {
	host, p, err := net.SplitHostPort(s)
	if err != nil {
		return "", 0, fmt.Errorf("%s %q: want HOST:PORT, such as 127.0.0.1:7420", flag, s)
	}
	port, err = strconv.Atoi(p)
	if err != nil || port < 0 || port > 65535 {
		return "", 0, fmt.Errorf("%s %q: %q is not a port", flag, s, p)
	}
	if strings.ContainsAny(host, " /") {
		return "", 0, fmt.Errorf("%s %q: %q is not a host", flag, s, host)
	}
	return host, port, nil
}
