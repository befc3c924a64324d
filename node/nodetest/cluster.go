package nodetest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/inmem"
)

// Limits in the cluster's time. After them, the test fails.
const (
	serveTime = 60 * time.Second
	stopTime  = 30 * time.Second
	shards    = 16
	maxNodes  = 100 // maximum ever added; their addresses end in the number

	// One-way delays of the network. Without them, a loop of calls would keep virtual time from
	// moving.
	minDelay, maxDelay = 100 * time.Microsecond, 300 * time.Microsecond
)

// Cluster is a group of nodes in this process. Only the test's goroutine may call its methods; any
// goroutine may use the clients and nodes. The test fails if a node fails, and then prints the end
// of each node's log.
type Cluster struct {
	t       testing.TB
	classes []actor.Class
	net     *inmem.Network
	hosts   []*inmem.Host
	outside *inmem.Host // host of the clients
	seeds   []string    // gossip addresses of the founders
	members []*member
	moved   int // number of moves to other addresses
	client  *client.Client
	gateway *gateway.Gateway // holds the sockets of Connect

	bucket bucket.Bucket // nil without a backup
	lease  string        // see node.Config
	// prepare may change the configuration of a node before each start, and returns more classes.
	prepare func(*member) []actor.Class

	// Only with StartApp.
	appClasses []actor.Class
	authorize  func(context.Context, actor.Access) error
	web        *webPort

	placedFor *ring.Ring // for Settle: the placement of replicas that this ring's members ask for
	placed    [][]ring.NodeID
	zoneOf    ring.Zones // of every node that has run with a zone
}

// member is one machine, with its node if one runs.
type member struct {
	*machine
	cfg     node.Config
	classes []actor.Class // of its last node
	n       *node.Node
	cancel  context.CancelFunc
	done    chan struct{} // closed when Run has returned
	err     error         // error of Run
	cut     bool
	left    bool // has left the cluster for good
}

func (m *member) wired() *wiring.Config { return wiring.ConfigOf(&m.cfg) }

// Start forms a cluster of 1 to 16 nodes that have the classes, and waits until all of them serve.
// The test's cleanup ends them. In a bubble of testing/synctest, the cluster uses the bubble's
// time.
func Start(t testing.TB, n int, c ...actor.Class) *Cluster {
	t.Helper()
	return start(t, n, shards, c...)
}

// StartWithBackup is [Start] for a cluster that has a continuous backup, in memory. So its client
// can take moments and rewind objects.
func StartWithBackup(t testing.TB, n int, c ...actor.Class) *Cluster {
	t.Helper()
	cl := &Cluster{t: t, classes: c, bucket: bucket.NewMemory()}
	cl.form(n, shards)
	return cl
}

func start(t testing.TB, n, shards int, c ...actor.Class) *Cluster {
	t.Helper()
	cl := &Cluster{t: t, classes: c}
	cl.form(n, shards)
	return cl
}

// form starts the founders, and the client.
func (c *Cluster) form(n, shards int) {
	c.t.Helper()
	if n < 1 || n > shards {
		c.t.Fatalf("nodetest: %d nodes: want 1 to %d", n, shards)
	}
	c.net = inmem.New(1)
	c.t.Cleanup(c.close)
	c.outside = c.newHost("10.0.1.1")
	for range n {
		m := c.newMember()
		m.cfg.Shards = shards
		if n > 1 {
			m.cfg.BootstrapExpect = n
		}
		c.seeds = append(c.seeds, m.gossip())
	}
	for _, m := range c.members {
		if n > 1 {
			m.cfg.Join = c.seeds
		}
		c.run(m)
	}
	for i := range c.members {
		c.await(i)
	}
	if n > c.ring().Replicas() {
		c.Settle() // the first ring is uneven, and its levelling would surprise the test
	}
	c.client = c.dial()
	c.gateway = gateway.New(c.client)
}

func (c *Cluster) newHost(ip string) *inmem.Host {
	c.t.Helper()
	h, err := c.net.Host(ip)
	if err != nil {
		c.t.Fatalf("nodetest: %v", err)
	}
	for _, other := range c.hosts {
		c.net.Delay(h, other, minDelay, maxDelay)
	}
	c.hosts = append(c.hosts, h)
	return h
}

func (c *Cluster) newMember() *member {
	c.t.Helper()
	i := len(c.members)
	if i >= maxNodes {
		c.t.Fatalf("nodetest: cannot start more than %d nodes", maxNodes)
	}
	m := &member{machine: newMachine(c.newHost(fmt.Sprintf("10.0.0.%d", i+1)))}
	m.cfg = node.Config{
		Data:   "/data",
		Lease:  c.lease,
		Listen: m.listen(),
		Gossip: m.gossip(),
		Logger: slog.New(slog.NewTextHandler(m.log, nil)),

		Authorize: c.authorize,
	}
	c.members = append(c.members, m)
	c.applyDelays(m)
	c.applyLimits(m)
	return m
}

// run starts a node on m.
func (c *Cluster) run(m *member) {
	c.t.Helper()
	c.runWith(m, c.classes)
}

func (c *Cluster) runWith(m *member, classes []actor.Class) {
	c.t.Helper()
	m.wired().Machine, m.classes = m.nodeMachine(), classes
	m.wired().Machine.Bucket = c.bucket
	m.wired().Machine.IsReused = m.done != nil
	if c.prepare != nil {
		classes = append(c.prepare(m), classes...)
	}
	n, err := node.New(m.cfg, classes...)
	if err != nil {
		c.t.Fatalf("nodetest: %v", err)
	}
	if c.zoneOf == nil {
		c.zoneOf = ring.Zones{}
	}
	if m.cfg.Zone != "" {
		c.zoneOf[n.ID()] = m.cfg.Zone
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.n, m.cancel, m.done = n, cancel, make(chan struct{})
	go func() {
		defer close(m.done)
		m.err = n.Run(ctx)
	}()
}

// await waits until node i serves.
func (c *Cluster) await(i int) {
	c.t.Helper()
	m := c.members[i]
	select {
	case <-m.n.Serving():
	case <-m.done:
		if !c.restartIfReplaced(m) {
			c.t.Fatalf("nodetest: node %d ended: %v", i, m.err)
		}
		c.await(i)
	case <-time.After(serveTime):
		c.t.Fatalf("nodetest: node %d is not serving after %v", i, serveTime)
	}
}

func (c *Cluster) dial() *client.Client {
	c.t.Helper()
	var seeds []string
	for _, m := range c.members {
		seeds = append(seeds, m.listen())
	}
	ctx, cancel := context.WithTimeout(context.Background(), serveTime)
	defer cancel()
	cl, err := client.Dial(ctx, seeds, &client.Options{Net: c.outside.Dial,
		TLS: c.members[0].cfg.TLS})
	if err != nil {
		c.t.Fatalf("nodetest: %v", err)
	}
	return cl
}

// stragglerTime is longer than any goroutine waits after its node has ended: for requests in
// progress, and for memberlist's probes.
const stragglerTime = 30 * time.Second

// close ends all nodes by a loss of power. A clean stop would be pointless, because no node remains
// to take the shards.
func (c *Cluster) close() {
	c.closeWeb()
	if c.client != nil {
		c.client.Close()
	}
	var wg sync.WaitGroup
	for i, m := range c.members {
		if m.n != nil && !m.killed.Load() {
			c.Kill(i)
		}
		wg.Go(func() { c.waitEnded(i, m) })
	}
	wg.Wait()
	if c.t.Failed() {
		for i, m := range c.members {
			c.t.Logf("the end of the log of node %d:\n%s", i, m.log)
		}
	}
	if inBubble() {
		// Every goroutine must end before the bubble does. The bubble's clock moves only while this
		// goroutine waits.
		time.Sleep(stragglerTime)
	}
}

// inBubble reports whether this goroutine runs in a synctest bubble.
func inBubble() (yes bool) {
	defer func() {
		if recover() != nil { // Wait panics outside of a bubble
			yes = false
		}
	}()
	synctest.Wait()
	return true
}

// waitEnded waits for the end of a node that was told to end.
func (c *Cluster) waitEnded(i int, m *member) {
	if m.n == nil {
		return
	}
	select {
	case <-m.done:
	case <-time.After(stopTime):
		c.t.Errorf("nodetest: node %d does not stop", i)
		return
	}
	m.cancel()
	isKilled := m.killed.Load() && errors.Is(m.err, wiring.ErrPowerLoss)
	if m.err != nil && !isKilled && !wasReplaced(m.err) {
		c.t.Errorf("nodetest: node %d: %v", i, m.err)
	}
	m.n = nil
}

func (c *Cluster) member(i int) *member {
	c.t.Helper()
	if i < 0 || i >= len(c.members) {
		c.t.Fatalf("nodetest: node %d of %d", i, len(c.members))
	}
	return c.members[i]
}

// running returns node i, which must be running.
func (c *Cluster) running(i int) *member {
	c.t.Helper()
	m := c.member(i)
	if m.n == nil || m.killed.Load() {
		c.t.Fatalf("nodetest: node %d is not running: Restart it first", i)
	}
	return m
}

// Len returns the number of nodes, including those that were killed or stopped. Their numbers begin
// at 0.
func (c *Cluster) Len() int { return len(c.members) }

// Client returns a client outside of all nodes. The test's cleanup closes it.
func (c *Cluster) Client() *client.Client { return c.client }

// Network returns the network of nodes and clients, for faults that the cluster has no method for.
func (c *Cluster) Network() *inmem.Network { return c.net }

// Host returns the network host of node i.
func (c *Cluster) Host(i int) *inmem.Host {
	c.t.Helper()
	return c.member(i).host
}

// Node returns node i, or nil if it was stopped or killed and not started again.
func (c *Cluster) Node(i int) *node.Node {
	c.t.Helper()
	if m := c.member(i); !m.killed.Load() {
		return m.n
	}
	return nil
}

// Kill cuts the power of node i: it falls silent, and its disk keeps only what was synced. A method
// of an object may go on for a moment, but has no effect outside.
func (c *Cluster) Kill(i int) {
	c.t.Helper()
	m := c.running(i)
	m.losePower(vfs.CrashCloneCfg{})
}

// Stop ends node i as SIGTERM does: it first hands its shards over. It stays a member.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	m := c.running(i)
	m.cancel()
	c.waitEnded(i, m)
}

// Restart starts killed or stopped nodes with their disks and addresses, and waits until they
// serve. Nodes serve only with a majority. If there is none without the given nodes, start enough
// of them in one call. A node that the cluster has replaced meanwhile joins with a new ID.
func (c *Cluster) Restart(nodes ...int) {
	c.t.Helper()
	c.restart(nodes, c.run)
}

func (c *Cluster) restart(nodes []int, run func(*member)) {
	c.t.Helper()
	for _, i := range nodes {
		m := c.member(i)
		if m.n != nil && !m.killed.Load() {
			c.t.Fatalf("nodetest: node %d is running: Stop or Kill it first", i)
		}
		if m.left {
			c.t.Fatalf("nodetest: node %d has left: Add another", i)
		}
		c.waitEnded(i, m)
		if m.killed.Load() {
			m.restore()
			if !m.cut {
				m.host.Plug()
			}
		}
		run(m)
	}
	for _, i := range nodes {
		c.await(i)
	}
}

// Relocate starts the killed or stopped node i with its disk but at another address, and waits
// until it serves.
func (c *Cluster) Relocate(i int) {
	c.t.Helper()
	m := c.member(i)
	if m.n != nil && !m.killed.Load() {
		c.t.Fatalf("nodetest: node %d is running: Stop or Kill it first", i)
	}
	c.waitEnded(i, m)
	c.moved++
	if c.moved >= maxNodes {
		c.t.Fatalf("nodetest: cannot move nodes more than %d times", maxNodes)
	}
	if m.killed.Load() {
		m.restore()
	}
	m.host.PowerOff() // the old address no longer answers
	m.host = c.newHost(fmt.Sprintf("10.0.2.%d", c.moved))
	c.applyDelays(m)
	c.applyLimits(m)
	m.cfg.Listen = m.listen()
	m.cfg.Gossip = m.gossip()
	m.cfg.Join = c.seeds
	m.cut = false
	c.run(m)
	c.await(i)
}

// Cut disconnects node i, which goes on running. Messages to it wait, as with TCP, until Heal or
// for 10 s.
func (c *Cluster) Cut(i int) {
	c.t.Helper()
	m := c.member(i)
	m.cut = true
	m.host.Unplug()
}

// Heal reconnects node i. If the cluster has replaced it meanwhile, it joins again during Settle.
func (c *Cluster) Heal(i int) {
	c.t.Helper()
	m := c.member(i)
	m.cut = false
	m.host.Plug()
}

// Add starts a new node, waits until it has joined and serves, and returns its number. It gets its
// shards in the seconds after that: see Settle.
func (c *Cluster) Add() int {
	c.t.Helper()
	m := c.newMember()
	m.cfg.Join = c.seeds
	c.run(m)
	c.await(len(c.members) - 1)
	return len(c.members) - 1
}

// Leave makes node i leave the cluster for good, as "ringfence leave" does: its replicas move to
// other nodes, then it ends. It cannot be started again.
func (c *Cluster) Leave(i int) {
	c.t.Helper()
	m := c.running(i)
	c.waitFor(serveTime, fmt.Sprintf("node %d cannot leave", i), func() string {
		ctx, cancel := context.WithTimeout(context.Background(), serveTime)
		defer cancel()
		if err := ops.At(c.client, m.listen()).Leave(ctx, m.n.ID().String()); err != nil {
			return err.Error()
		}
		return ""
	})
	select {
	case <-m.done:
	case <-time.After(settleTime):
		c.t.Fatalf("nodetest: node %d is still leaving after %v: %s", i, settleTime, c.unsettled())
	}
	c.waitEnded(i, m)
	m.left = true
}
