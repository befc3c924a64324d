package js_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	cluster "github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/inmem"
)

func TestManualsExampleOfStubs(t *testing.T) {
	page, err := os.ReadFile("../../../cmd/workers/rpc.md")
	if err != nil {
		t.Fatal(err)
	}
	_, code, _ := strings.Cut(string(page), "```js\n")
	code, _, _ = strings.Cut(code, "```")
	synctest.Test(t, func(t *testing.T) {
		w := jstest.New(t, code)
		for range 2 {
			site{t, w.Runtime, w.Source.Program.Load(), w}.want("", `["hello"]`)
		}
	})
}

// guardedApp has the classes of a Runtime, and an Authorize.
type guardedApp struct {
	class     actor.Class
	authorize func(context.Context, actor.Access) error
}

func (a guardedApp) Hosted() ([]actor.Class, func(context.Context, actor.Access) error) {
	return []actor.Class{a.class}, a.authorize
}

func (guardedApp) ServeWeb(ctx context.Context, ln net.Listener, _ *cluster.Client,
	_ *slog.Logger) error {
	<-ctx.Done()
	return ln.Close()
}

// withPeersOnCluster runs peerCode on three nodes. Its requests have a Runtime of their own, as on
// a gateway.
func withPeersOnCluster(t *testing.T, authorize func(context.Context, actor.Access) error,
	test func(site, *nodetest.Cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c *nodetest.Cluster
		source := new(jstest.Source)
		source.Program.Store(jstest.NewProgram(peerCode))
		cfg := js.Config{Source: source, Isolates: 1, Logger: slog.New(slog.DiscardHandler),
			Objects: func(id actor.ID) actor.Ref { return c.Client().Object(id.Class, id.Key) }}
		nodes, gateway := js.New(cfg), js.New(cfg)
		t.Cleanup(nodes.Close)
		t.Cleanup(gateway.Close)
		c = nodetest.StartApp(t, 3, guardedApp{nodes.Class(), authorize})
		test(site{t: t, rt: gateway, program: source.Program.Load()}, c)
	})
}

func TestAnOwnerThatIsCutOffCallsNobodyBack(t *testing.T) {
	slowtest.Only(t)
	withPeersOnCluster(t, nil, func(s site, c *nodetest.Cluster) {
		var request sync.WaitGroup
		request.Go(func() {
			s.is(`const heard = new Set(), { promise, resolve } = Promise.withResolvers()
				await `+room+`.run("const tell = a.dup(); setInterval(() => tell('old'), 70);" +
				  "setTimeout(() => { ctx.storage.put('k', 1); tell('lost') }, 1100)",
				  Object.assign((text) => { heard.add(text) }, { [Symbol.dispose]: resolve }))
				await promise
				return [...heard, await `+room+`.run("return ctx.storage.get('k')")]`,
				`["old",null]`)
		})
		time.Sleep(time.Second) // virtual
		old := c.Owner("Room", "a")
		c.Cut(old)
		defer c.Heal(old)
		request.Wait()
	})
}

func TestAuthorizeAndTailsSeeTheCallsOfStubs(t *testing.T) {
	slowtest.Only(t)
	var mu sync.Mutex
	var methods []string
	withPeersOnCluster(t, func(_ context.Context, a actor.Access) error {
		mu.Lock()
		defer mu.Unlock()
		if methods = append(methods, a.Method); len(methods) == 3 {
			return errors.New("no more")
		}
		return nil
	}, func(s site, c *nodetest.Cluster) {
		hub := wiring.Of(c.Node(c.Owner("Room", "a"))).Tail()
		q := &tail.Question{Reader: "test", Filter: tail.Filter{Method: "run"}}
		if _, err := hub.Read(t.Context(), q); err != nil {
			s.t.Fatal(err)
		}
		r := runs(`const c = await ` + room + `.run("return new Counter()")
			return Response.json([await c.add(1), await c.add(1).catch((e) =>
				e.message.includes("no more"))])`)
		ctx := actor.WithCaller(s.t.Context(), actor.Principal{Name: "ada"})
		if resp, err := s.rt.Fetch(ctx, s.program, r); err != nil ||
			string(resp.Body) != "[2,true]" {
			s.t.Fatalf("got %+v, %v", resp, err)
		}
		answer, err := hub.Read(t.Context(), q)
		if err != nil || !slices.Equal(methods, []string{"run", "run", "run"}) ||
			!slices.ContainsFunc(answer.Records,
				func(r *tail.Record) bool { return r.Method == "run().add" }) {
			s.t.Errorf("Authorize has seen %q, and the tail %+v, %v", methods, answer, err)
		}
	})
}

// subscriber is a further process, one of whose requests listens to Room/a for a minute.
type subscriber struct {
	host    *inmem.Host
	request sync.WaitGroup
}

func startSubscriber(s site, c *nodetest.Cluster, ip string) *subscriber {
	host, err := c.Network().Host(ip)
	if err != nil {
		s.t.Fatal(err)
	}
	client, err := cluster.Dial(s.t.Context(), []string{c.Node(0).Addr()},
		&cluster.Options{Net: host.Dial})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { client.Close() })

	source := new(jstest.Source)
	source.Program.Store(s.program)
	s.rt = js.New(js.Config{Source: source, Isolates: 1, Logger: slog.New(slog.DiscardHandler),
		Objects: func(id actor.ID) actor.Ref { return client.Object(id.Class, id.Key) }})
	s.t.Cleanup(s.rt.Close)

	sub := &subscriber{host: host}
	sub.request.Go(func() {
		s.is(`await `+room+`.run("this.listener = a.dup()", () => "heard")
			await scheduler.wait(60_000); return 1`, "1")
	})
	time.Sleep(2 * time.Second) // virtual
	return sub
}

const broadcast = `return ` + room + `.run("return this.listener().catch(() => 'lost')")`

func TestABroadcastDoesNotWaitForASubscriberWhoseConnectionIsLost(t *testing.T) {
	slowtest.Only(t)
	withPeersOnCluster(t, nil, func(s site, c *nodetest.Cluster) {
		for i, isPolling := range []bool{true, false} {
			sub := startSubscriber(s, c, fmt.Sprint("10.0.3.", i+1))
			owner := c.Host(c.Owner("Room", "a"))
			if !isPolling { // the poll returns a callback, and no further one arrives
				c.Network().CutOneWay(sub.host, owner)
				s.is(`await `+room+`.run("this.listener().catch(() => {})"); return 1`, "1")
			}
			sub.host.Unplug()
			c.Network().Reset(sub.host, owner)

			began := time.Now()
			s.is(broadcast, `"lost"`)
			if took := time.Since(began); took > 5*time.Second {
				s.t.Errorf("with a waiting poll: %v; the broadcast has taken %v", isPolling, took)
			}
			sub.request.Wait()
		}
	})
}

func TestASubscriptionOutlastsAReconnect(t *testing.T) {
	slowtest.Only(t)
	withPeersOnCluster(t, nil, func(s site, c *nodetest.Cluster) {
		sub := startSubscriber(s, c, "10.0.3.1")
		for range 3 {
			if c.Network().Reset(sub.host, c.Host(c.Owner("Room", "a"))) == 0 {
				s.t.Error("the subscriber had no connection")
			}
			s.is(broadcast, `"heard"`)
			time.Sleep(10 * time.Second) // virtual
			s.is(broadcast, `"heard"`)
		}

		// Its connection to another node ends, and shards move to the object's node.
		c.Stop((c.Owner("Room", "a") + 1) % c.Len())
		time.Sleep(10 * time.Second)
		s.is(broadcast, `"heard"`)
		sub.request.Wait()
	})
}
