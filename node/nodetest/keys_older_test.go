package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/inmem"
)

// usageMeter counts its calls.
type usageMeter struct{ s *actor.State }

var usageID = actor.ID{Class: "Usage", Key: "ann"}

func defineUsage(opts ...actor.ClassOption) actor.Class {
	return actor.Define(usageID.Class, func(_ context.Context, s *actor.State) (*usageMeter, error) {
		return &usageMeter{s}, nil
	}, opts...)
}

func (m *usageMeter) Count(ctx context.Context) (n int, err error) {
	if _, err := m.s.Storage().Get(ctx, "n", &n); err != nil {
		return 0, err
	}
	return n + 1, m.s.Storage().Put(ctx, "n", n+1)
}

// countUsage sends the keys from one number to another, and checks that each gets its own number.
func countUsage(t *testing.T, c *nodetest.Cluster, key string, from, to int) {
	t.Helper()
	ref := c.Client().Object(usageID.Class, key)
	for ; from < to; from += 500 {
		var calls []actor.PendingOf[int]
		for i := from; i < min(from+500, to); i++ {
			calls = append(calls,
				actor.Start[int](t.Context(), ref, "Count", nil, actor.Idempotent(fmt.Sprint(i))))
		}
		for i, call := range calls {
			if n, err := call.Wait(t.Context()); n != from+i+1 || err != nil {
				t.Fatalf("the key %d gives %d, %v", from+i, n, err)
			}
		}
	}
}

func wantUsageKeys(t *testing.T, c *nodetest.Cluster, key string, want int) {
	t.Helper()
	i, err := operator(c).Inspect(t.Context(), usageID.Class+"/"+key)
	if err != nil || i.Idempotent != want {
		t.Fatalf("inspect gives %+v, %v; want %d keys", i, err, want)
	}
}

func TestOlderKeysSurviveEveryToolAndAreStillRemoved(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const keys, life = 7000, 20 * time.Minute // an export has several lines of them
	class := defineUsage(actor.IdempotencyTTL(life))
	type tool func(*testing.T, *nodetest.Cluster, bucket.Bucket) (_ *nodetest.Cluster, key string)

	restoreWith := func(noAlarms bool) tool {
		return func(t *testing.T, c *nodetest.Cluster, b bucket.Bucket) (*nodetest.Cluster, string) {
			mustMoment(t, c)
			cfg := restore.Config{Bucket: b, NoAlarms: noAlarms, Data: "/data",
				Store: nodetest.StoreOn(vfs.NewMem()), Settings: restore.Settings{Shards: 3}}
			if _, err := restore.Run(t.Context(), cfg); err != nil {
				t.Fatal(err)
			}
			return nodetest.StartRestored(t, cfg, nil, class), usageID.Key
		}
	}
	for name, run := range map[string]tool{
		"restore":             restoreWith(false),
		"restore --no-alarms": restoreWith(true),
		"export": func(t *testing.T, c *nodetest.Cluster, _ bucket.Bucket) (*nodetest.Cluster, string) {
			to, text := nodetest.StartSmall(t, nil, class), exportText(t, c)
			if n := strings.Count(text, "hashed_keys"); n < 2 {
				t.Fatalf("%d lines have hashes", n)
			}
			for _, existing := range []ops.Existing{ops.Refuse, ops.Refuse, ops.Replace} {
				importText(t, to, text, existing, false)
			}
			return to, usageID.Key
		},
		"rewind": func(t *testing.T, c *nodetest.Cluster, _ bucket.Bucket) (*nodetest.Cluster, string) {
			point := mustMoment(t, c)
			countUsage(t, c, usageID.Key, keys, keys+2*actor.IdempotentKeys)
			mustRewind(t, c, usageID.Class, usageID.Key, point, "")
			return c, usageID.Key
		},
		"--as": func(t *testing.T, c *nodetest.Cluster, _ bucket.Bucket) (*nodetest.Cluster, string) {
			mustRewind(t, c, usageID.Class, usageID.Key, mustMoment(t, c), "copy")
			return c, "copy"
		},
	} {
		runInBubble(t, name, func(t *testing.T) {
			b := bucket.NewMemory()
			c := nodetest.StartSmall(t, b, class)
			countUsage(t, c, usageID.Key, 0, keys)

			c, key := run(t, c, b)
			countUsage(t, c, key, 0, keys)
			wantUsageKeys(t, c, key, keys)

			time.Sleep(life + time.Minute) // virtual
			wantUsageKeys(t, c, key, actor.IdempotentKeys)
			for k := range c.ReadShard(actor.ID{Class: usageID.Class, Key: key}) {
				if _, _, of, part, _ := shard.ParseDueKey([]byte(k)); of == key && part != "" {
					t.Errorf("the object keeps %s", shard.DescribeKey([]byte(k)))
				}
			}
		})
	}
}

func TestSessionCopiesOnlyTheNewestKeys(t *testing.T) {
	slowtest.Only(t)
	runInBubble(t, "dev", func(t *testing.T) {
		const keys = 7000
		c := nodetest.StartSmall(t, nil, defineUsage())
		countUsage(t, c, usageID.Key, 0, keys)
		session := c.StartSession(overlay.Config{}, defineUsage())
		countUsage(t, session, usageID.Key, keys-actor.IdempotentKeys, keys)
		wantUsageKeys(t, session, usageID.Key, actor.IdempotentKeys)
	})
}

func TestClientsRetryDoesNotOutliveItsKey(t *testing.T) {
	t.Parallel()
	for outage, want := range map[time.Duration]error{
		10 * time.Second: nil, 90 * time.Second: actor.ErrInterrupted} {
		runInBubble(t, outage.String(), func(t *testing.T) {
			c := nodetest.StartSmall(t, nil, defineUsage(actor.IdempotencyTTL(time.Minute)))
			link := &lossyLink{host: c.Host(0)}
			cl, err := client.Dial(t.Context(), []string{c.Node(0).Addr()},
				&client.Options{Net: link.dial, Timeout: time.Hour})
			if err != nil {
				t.Fatal(err)
			}
			defer cl.Close()
			ref := cl.Object(usageID.Class, usageID.Key)
			mustCall[int](t, ref, "Count", nil, actor.Idempotent("0"))

			link.isDown.Store(true)
			call := actor.Start[int](t.Context(), ref, "Count", nil, actor.Idempotent("1"))
			time.Sleep(time.Second) // virtual: the call runs, and its reply is lost
			countUsage(t, c, usageID.Key, 2, 1100)
			time.Sleep(outage)
			link.isDown.Store(false)

			n, err := call.Wait(t.Context())
			if e, _ := errors.AsType[*actor.Error](err); !errors.Is(err, want) ||
				err == nil && n != 2 || err != nil && e.Outcome != actor.MayHaveRun {
				t.Errorf("got %d, %v; want 2 or %v", n, err, want)
			}
			countUsage(t, c, usageID.Key, 1100, 1101)
		})
	}
}

// lossyLink loses all replies and refuses new connections while it is down.
type lossyLink struct {
	host   *inmem.Host
	isDown atomic.Bool
}

func (l *lossyLink) dial(ctx context.Context, addr string) (net.Conn, error) {
	if l.isDown.Load() {
		return nil, errors.New("the network is down")
	}
	conn, err := l.host.Dial(ctx, addr)
	return lossyConn{conn, l}, err
}

type lossyConn struct {
	net.Conn
	link *lossyLink
}

func (c lossyConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.link.isDown.Load() {
		c.Conn.Close()
		return 0, net.ErrClosed
	}
	return n, err
}
