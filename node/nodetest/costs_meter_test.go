//go:build !race && !lockorder && !mutant

package nodetest

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/serve"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

// meteredCluster is a cluster of three that counts its work. Its nodes have --workers, and node 0
// serves the web port.
type meteredCluster struct {
	*Cluster
	engines     []*js.Runtime
	syncs, sent atomic.Int64
	gossipHeld  atomic.Bool
}

func startMetered(t *testing.T, classes ...actor.Class) *meteredCluster {
	c := &meteredCluster{Cluster: &Cluster{t: t, classes: classes}}
	t.Cleanup(func() {
		for _, rt := range c.engines {
			rt.Close()
		}
	})
	c.prepare = func(m *member) []actor.Class {
		// The nodes' IDs decide where the shards are. Each node draws its ID from its own seed,
		// while the others wait.
		synctest.Wait()
		cryptotest.SetGlobalRandom(t, uint64(len(c.engines)))
		c.attachMeters(m)
		return []actor.Class{c.attachEngine(m)}
	}
	c.form(3, shards)
	c.openWeb(c)
	// Each link has its own fixed delay. Messages that arrived at the same instant would be handled
	// in any order, together or apart.
	delay := 5 * time.Microsecond
	for i, a := range c.hosts {
		for _, b := range c.hosts[:i] {
			delay += delay / 17
			c.net.Delay(a, b, delay, delay)
		}
	}
	c.Settle()
	// Heartbeats carry the node's age, which takes fewer bytes in its first seconds.
	time.Sleep(20 * time.Second)
	c.gossipHeld.Store(true)
	return c
}

// attachMeters counts at the disk and at the listener. The node's own metrics would miss a sync or
// a message in a new place.
func (c *meteredCluster) attachMeters(m *member) {
	m.cfg.HTTP = net.JoinHostPort(m.host.IP(), "7422")
	m.wired().Machine.Listen = func(addr string) (net.Listener, error) {
		ln, err := m.host.Listen(addr)
		if err != nil || addr == m.cfg.HTTP {
			return ln, err
		}
		return meteredListener{ln, &c.sent}, nil
	}
	m.wired().Machine.Store.MemTableBytes = 0 // as in production, so that flushes are rare
	m.wired().Machine.Store.FS = plainFS{errorfs.Wrap(noWALFS{vfs.NewMem()},
		errorfs.InjectorFunc(func(o errorfs.Op) error {
			if o.Kind == errorfs.OpFileSync || o.Kind == errorfs.OpFileSyncData {
				c.syncs.Add(1)
			}
			return nil
		}))}
	m.wired().Machine.Gossip = func(addr string) (memberlist.NodeAwareTransport, error) {
		g, err := newGossip(m.host, addr)
		return heldGossip{g, c}, err
	}
}

func (c *meteredCluster) attachEngine(m *member) actor.Class {
	m.wired().Workers = deploy.NewFollower(m.cfg.Logger)
	rt := js.New(js.Config{Source: m.wired().Workers, Isolates: 1, Logger: m.cfg.Logger,
		Objects: func(id actor.ID) actor.Ref { return m.n.Client().Object(id.Class, id.Key) }})
	m.wired().Workers.SetEngine(rt)
	c.engines = append(c.engines, rt)
	return rt.Class()
}

// Hosted implements App.
func (c *meteredCluster) Hosted() ([]actor.Class, func(context.Context, actor.Access) error) {
	return c.classes, nil
}

// ServeWeb implements App.
func (c *meteredCluster) ServeWeb(ctx context.Context, ln net.Listener, _ *client.Client,
	log *slog.Logger) error {
	m := c.members[0]
	h, err := web.NewHandler(web.Config{Client: m.n.Client(), Classes: c.classes, Open: true,
		Pages: serve.New(serve.Config{Runtime: c.engines[0], Pick: m.wired().Workers.Pick,
			Logger: log, Record: wiring.Of(m.n).Tail().Add, Watched: wiring.Of(m.n).Tail().On})})
	if err != nil {
		return err
	}
	return web.Serve(ctx, meteredListener{ln, &c.sent}, nil, h, time.Second, log)
}

// measure returns what the cluster and its callers spend while f runs.
func (c *meteredCluster) measure(f func()) cost {
	var before, after cost
	before[costEntries] = c.countEntries()
	before[costFrames] = c.countFrames()
	c.readMeters(&before)
	f()
	c.readMeters(&after)
	after[costFrames] = c.countFrames()
	after[costEntries] = c.countEntries()
	for i := range after {
		after[i] -= before[i]
	}
	return after
}

func (c *meteredCluster) readMeters(to *cost) {
	synctest.Wait()
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	to[costSyncs], to[costSent] = float64(c.syncs.Load()), float64(c.sent.Load())
	to[costInterpreted] = float64(engine.CountOperations())
	to[costAllocations], to[costAllocated] = float64(mem.Mallocs), float64(mem.TotalAlloc)
}

func (c *meteredCluster) countEntries() (sum float64) {
	v, err := admin.VerifyCluster(c.t.Context(), c.client, "", nil)
	c.must(err)
	for _, g := range v.Groups {
		sum += float64(g.Last)
	}
	return sum
}

// countFrames takes no virtual time, because each node's own host asks it.
func (c *meteredCluster) countFrames() (sum float64) {
	for _, m := range c.members {
		local := http.Client{Transport: &http.Transport{
			DisableKeepAlives: true, DisableCompression: true,
			DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
				return m.host.Dial(ctx, addr)
			}}}
		res, err := local.Get("http://" + m.cfg.HTTP + "/metrics")
		c.must(err)
		for lines := bufio.NewScanner(res.Body); lines.Scan(); {
			name, value, _ := strings.Cut(lines.Text(), " ")
			if name == "ringfence_raft_sent_frames_total" {
				n, err := strconv.ParseFloat(value, 64)
				c.must(err)
				sum += n
			}
		}
		c.must(res.Body.Close())
		if res.StatusCode != http.StatusOK {
			c.t.Fatalf("cannot read the metrics: %s", res.Status)
		}
	}
	return sum
}

func (c *meteredCluster) must(err error) {
	if err != nil {
		c.t.Helper()
		c.t.Fatal(err)
	}
}

// meteredListener counts the bytes of its connections, in both directions.
type meteredListener struct {
	net.Listener
	bytes *atomic.Int64
}

func (l meteredListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return meteredConn{conn, l.bytes}, nil
}

type meteredConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

func (c meteredConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.bytes.Add(int64(n))
	return n, err
}

// heldGossip stops memberlist until the test ends. Its probes come at random, and each allocates as
// much as ten writes. A probe that waits to be sent does not time out, so no node is suspected.
type heldGossip struct {
	*gossip
	c *meteredCluster
}

func (g heldGossip) wait() {
	if g.c.gossipHeld.Load() {
		<-g.c.t.Context().Done()
	}
}

func (g heldGossip) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	g.wait()
	return g.gossip.WriteToAddress(b, a)
}

func (g heldGossip) DialAddressTimeout(a memberlist.Address, d time.Duration) (net.Conn, error) {
	g.wait()
	return g.gossip.DialAddressTimeout(a, d)
}

// noWALFS discards Pebble's write-ahead log, which only a restart reads. A file in memory grows in
// leaps, and those would count as allocated bytes.
type noWALFS struct{ vfs.FS }

func (fs noWALFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	if err == nil && strings.HasSuffix(name, ".log") {
		f = discardingFile{f}
	}
	return f, err
}

type discardingFile struct{ vfs.File }

func (discardingFile) Write(p []byte) (int, error) { return len(p), nil }
