package nodetest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/client/inner"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

const publicAddr = "public.example:7420"

// laptop is a machine that reaches a cluster of three nodes only at publicAddr.
type laptop struct {
	*Cluster
	tls func(role string) string
	// public picks the node that answers at publicAddr; private dials every other address.
	public  func() int
	private func(ctx context.Context, addr string) (net.Conn, error)

	inside                atomic.Bool // it reaches all addresses
	publicOpen, dialsSeen atomic.Int64
}

type napper struct{}

func (*napper) Nap(context.Context) error {
	time.Sleep(300 * time.Millisecond)
	return nil
}

func blackHole(ctx context.Context, _ string) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// startLaptop starts a cluster, which has TLS if name is not empty.
func startLaptop(t *testing.T, name string) *laptop {
	l := &laptop{tls: func(string) string { return "" }, public: func() int { return 0 },
		private: blackHole}
	if name != "" {
		ca := filepath.Join(t.TempDir(), "ca")
		if err := secure.NewAuthority(ca, name, 1000*time.Hour); err != nil {
			t.Fatal(err)
		}
		l.tls = func(role string) string {
			dir, id := t.TempDir(), secure.Identity{Principal: tcp.Principal{Role: role, Name: "a"}}
			if err := secure.Issue(ca, dir, id, 900*time.Hour); err != nil {
				t.Fatal(err)
			}
			return dir
		}
	}
	certs := l.tls(tcp.RoleNode)
	l.Cluster = &Cluster{t: t, classes: []actor.Class{stock.Counter(), stock.Map(),
		actor.Define("Napper", func(context.Context, *actor.State) (*napper, error) {
			return &napper{}, nil
		})},
		prepare: func(m *member) []actor.Class {
			m.cfg.TLS = certs
			return nil
		}}
	l.form(3, shards)
	l.Settle()
	return l
}

// fromLaptop runs a test with TLS, and with the tag slow also without.
func fromLaptop(t *testing.T, body func(*testing.T, *laptop)) {
	for mode, name := range slowtest.Pick(map[string]string{"TLS": "shop"},
		map[string]string{"plain": "", "TLS": "shop"}) {
		t.Run(mode, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { body(t, startLaptop(t, name)) })
		})
	}
}

type trackedConn struct {
	net.Conn
	closed func()
}

func (c trackedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func (l *laptop) dialAddr(ctx context.Context, addr string) (net.Conn, error) {
	switch {
	case addr == publicAddr:
		l.dialsSeen.Add(1)
		nc, err := l.outside.Dial(ctx, l.members[l.public()].listen())
		if err != nil {
			return nil, err
		}
		l.publicOpen.Add(1)
		return trackedConn{nc, sync.OnceFunc(func() { l.publicOpen.Add(-1) })}, nil
	case l.inside.Load():
		return l.outside.Dial(ctx, addr)
	}
	return l.private(ctx, addr)
}

func (l *laptop) connect(role string) *client.Client {
	l.t.Helper()
	cl, err := client.Dial(l.t.Context(), []string{publicAddr},
		&client.Options{Net: l.dialAddr, TLS: l.tls(role)})
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(cl.Close)
	return cl
}

// keyAt returns the key of an object that node i owns.
func (l *laptop) keyAt(class string, i int) string {
	for n := 0; ; n++ {
		if key := fmt.Sprint(n); l.Owner(class, key) == i {
			return key
		}
	}
}

// useAllNodes sends each node a call, a request by ID and one by address, within a time limit.
func (l *laptop) useAllNodes(cl *client.Client, limit time.Duration) {
	l.t.Helper()
	keys := []string{l.keyAt("Counter", 0), l.keyAt("Counter", 1), l.keyAt("Counter", 2)}
	ctx, cancel := context.WithTimeout(l.t.Context(), limit)
	defer cancel()
	for i, key := range keys {
		if err := cl.Object("Counter", key).Call(ctx, "Increment", 1, nil); err != nil {
			l.t.Fatalf("node %d: %v", i, err)
		}
		id := l.Node(i).ID().String()
		for _, to := range []string{l.members[i].listen(), id} {
			if self, err := ops.At(cl, to).Self(ctx); err != nil || self.ID != id {
				l.t.Fatalf("node %d at %s: %v, %v", i, to, self, err)
			}
		}
	}
}

func TestOneAddressIsEnough(t *testing.T) {
	slowtest.Only(t)
	fromLaptop(t, func(t *testing.T, l *laptop) {
		other := startLaptop(t, map[bool]string{true: "bank"}[l.tls(tcp.RoleAdmin) != ""])
		for name, private := range map[string]func(context.Context, string) (net.Conn, error){
			"a black hole": blackHole,
			"refused": func(context.Context, string) (net.Conn, error) {
				return nil, syscall.ECONNREFUSED
			},
			"a silent host": func(context.Context, string) (net.Conn, error) {
				nc, _ := net.Pipe()
				return nc, nil
			},
			"another cluster": other.outside.Dial,
		} {
			t.Log("the advertised addresses are", name)
			l.private = private
			cl := l.connect(tcp.RoleAdmin)
			l.useAllNodes(cl, 200*time.Millisecond)
			time.Sleep(6 * time.Second) // the connections for requests end
			l.useAllNodes(cl, 50*time.Millisecond)
			if !inner.Of(cl).Relayed() {
				t.Error("the client does not know that it is outside")
			}
			cl.Close()
		}
	})
}

func TestOneAddressOfALoadBalancerIsEnough(t *testing.T) {
	slowtest.Only(t)
	fromLaptop(t, func(t *testing.T, l *laptop) {
		var turn atomic.Int64
		l.public = func() int { return int(turn.Add(1) % 3) }
		for range 6 {
			l.useAllNodes(l.connect(tcp.RoleAdmin), 200*time.Millisecond)
		}
	})
}

func TestRelayLendsNoRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startLaptop(t, "shop")
		cl := l.connect(tcp.RoleClient)
		ref := cl.Object("Counter", l.keyAt("Counter", 1))
		if err := ref.Call(t.Context(), "Increment", 1, nil); err != nil {
			t.Error(err)
		}
		_, err := ops.At(cl, l.members[1].listen()).Self(t.Context())
		if transport.CodeOf(err) != transport.CodeForbidden {
			t.Errorf("a client's request for the status: %v", err)
		}
	})
}

func TestLargeCallsAndExportsPassARelay(t *testing.T) {
	slowtest.Only(t)
	fromLaptop(t, func(t *testing.T, l *laptop) {
		l.net.Limit(l.outside, l.Host(0), 2<<20)
		cl, entries := l.connect(tcp.RoleAdmin), map[string]any{}
		for i := range 48 {
			entries[fmt.Sprint(i)] = strings.Repeat("x", 100_000)
		}
		ref := cl.Object("Map", l.keyAt("Map", 1))
		if err := ref.Call(t.Context(), "Put", entries, nil); err != nil {
			t.Fatal(err)
		}
		var got int64
		for _, err := range ops.New(cl, []string{l.members[1].listen()}, time.Minute).Export(
			t.Context(), ops.ExportOptions{Class: "Map", Dir: t.TempDir(),
				Progress: func(p ops.ExportProgress) { got = p.Bytes }}) {
			if err != nil {
				t.Fatal(err)
			}
		}
		if got < 4_800_000 {
			t.Errorf("the export has %d bytes", got)
		}
	})
}

// startNap starts a call that is in flight at node i when it returns.
func (l *laptop) startNap(cl *client.Client, i int) (wait func() error) {
	ref := cl.Object("Napper", l.keyAt("Napper", i))
	done := make(chan error, 1)
	go func() { done <- ref.Call(l.t.Context(), "Nap", nil, nil) }()
	time.Sleep(50 * time.Millisecond)
	return func() error { return <-done }
}

func TestNodesDieAroundARelay(t *testing.T) {
	slowtest.Only(t)
	for victim, name := range []string{"the relaying node", "the target"} {
		t.Run(name, func(t *testing.T) {
			fromLaptop(t, func(t *testing.T, l *laptop) {
				var at atomic.Int64
				l.public = func() int { return int(at.Load()) }
				cl := l.connect(tcp.RoleAdmin)
				l.useAllNodes(cl, time.Second)
				ref := cl.Object("Counter", l.keyAt("Counter", 1))
				wait, began := l.startNap(cl, 1), time.Now()
				l.Kill(victim)
				at.Store(2)
				if e, ok := errors.AsType[*actor.Error](wait()); !ok ||
					e.Outcome != actor.MayHaveRun {
					t.Errorf("the call in flight: %v", e)
				}
				// Without a key, it could be lost on another connection through the dead node.
				err := ref.Call(t.Context(), "Increment", 1, nil, actor.Idempotent("a"))
				if err != nil || time.Since(began) > 2500*time.Millisecond {
					t.Errorf("the next call, after %v: %v", time.Since(began), err)
				}
				l.Restart(victim)
				l.Settle()
				l.useAllNodes(cl, 5*time.Second)
			})
		})
	}
}

// A call without a key cannot be repeated, so it must not be sent through a node that the client
// has already found silent.
func TestOneSilentConnectionEndsAllThroughItsRelay(t *testing.T) {
	for first, name := range []string{"the relay's own", "a relayed one"} {
		t.Run(name, func(t *testing.T) {
			fromLaptop(t, func(t *testing.T, l *laptop) {
				var at atomic.Int64
				l.public = func() int { return int(at.Load()) }
				cl := l.connect(tcp.RoleAdmin)
				l.useAllNodes(cl, time.Second)
				ref := cl.Object("Counter", l.keyAt("Counter", 2))

				wait := l.startNap(cl, first)
				l.Kill(0)
				at.Store(2)
				if wait() == nil {
					t.Fatal("a call through the dead node has succeeded")
				}

				began := time.Now()
				err := ref.Call(t.Context(), "Increment", 1, nil)
				if took := time.Since(began); err != nil || took > time.Second {
					t.Errorf("the call to another node, after %v: %v", took, err)
				}
			})
		})
	}
}

func TestStopOfARelayingNodeLosesNoCall(t *testing.T) {
	slowtest.Only(t)
	fromLaptop(t, func(t *testing.T, l *laptop) {
		var at atomic.Int64
		l.public = func() int { return int(at.Load()) }
		cl := l.connect(tcp.RoleAdmin)
		l.useAllNodes(cl, time.Second)
		at.Store(2)
		ref := cl.Object("Napper", l.keyAt("Napper", 1))
		var calls sync.WaitGroup
		calls.Go(func() {
			for range 20 {
				if err := ref.Call(t.Context(), "Nap", nil, nil); err != nil {
					t.Error(err)
				}
			}
		})
		began := time.Now()
		l.Stop(0)
		if time.Since(began) > 6*time.Second {
			t.Errorf("the stop took %v, longer than the calls", time.Since(began))
		}
		calls.Wait()
	})
}

func TestClientLeavesARelayWhenItCan(t *testing.T) {
	slowtest.Only(t)
	fromLaptop(t, func(t *testing.T, l *laptop) {
		cl := l.connect(tcp.RoleAdmin)
		l.useAllNodes(cl, time.Second)
		l.inside.Store(true)
		for range 15 { // no call is lost in the switch
			if err := l.startNap(cl, 1)(); err != nil {
				t.Fatal(err)
			}
		}
		l.useAllNodes(cl, 50*time.Millisecond)
		if n := l.publicOpen.Load(); n != 0 || inner.Of(cl).Relayed() {
			t.Errorf("%d connections to the seed are open; Relayed is %v", n,
				inner.Of(cl).Relayed())
		}
	})
}

func TestClientInsideUsesNoRelay(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		l := startLaptop(t, "")
		l.inside.Store(true)
		cl := l.connect(tcp.RoleAdmin)
		l.dialsSeen.Store(0)
		l.useAllNodes(cl, 50*time.Millisecond)
		l.net.Cut(l.outside, l.Host(1))
		time.Sleep(15 * time.Second) // the open connections end
		if _, err := ops.At(cl, l.members[1].listen()).Self(t.Context()); err == nil {
			t.Error("a node that is cut off has answered")
		}
		if n := l.dialsSeen.Load(); n != 0 {
			t.Errorf("the seed was dialed %d times", n)
		}
	})
}
