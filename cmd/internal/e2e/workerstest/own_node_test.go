//go:build slow && unix

package workerstest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// A web port reaches its own node in memory. These tests hold that this path has the guarantees of
// a socket.

// tallies is enough objects for each node to own some.
const tallies = 24

var tallyProject = files{
	"wrangler.json": `{"name": "tally", "main": "index.js",
		"durable_objects": {"bindings": [{"name": "TALLY", "class_name": "Tally"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Tally"]}]}`,
	"index.js": `import { DurableObject } from "cloudflare:workers"
		export class Tally extends DurableObject {
			get() { return this.ctx.storage.kv.get("n") ?? 0 }
			add() { this.ctx.storage.kv.put("n", this.get() + 1); return this.get() }
		}
		export default {
			async fetch(request, env) {
				const [, key, method, times = 1] = new URL(request.url).pathname.split("/")
				let n
				for (let i = 0; i < times; i++) {
					n = await env.TALLY.getByName(key)[method]()
					if (i === 0 && times > 1) console.warn("has begun")
					if (times > 1) await scheduler.wait(20)
				}
				return new Response(String(n))
			},
		}`,
}

func startTallies(t *testing.T) *cluster {
	dir := t.TempDir()
	save(t, dir, tallyProject)
	c := startCluster(t, dir, 3, true, "slow",
		func(o *local.Options) { o.Flags = append(o.Flags, "--shards", "6") })
	c.does("deploy")
	return c
}

// checkTallies asks a node for all objects at once.
func checkTallies(t *testing.T, n *local.Node, method string, want int) {
	var wg sync.WaitGroup
	for key := range tallies {
		wg.Go(func() {
			status, got, err := fetch(n, "", fmt.Sprintf("/%d/%s", key, method))
			if got != strconv.Itoa(want) {
				t.Errorf("%s of %d on node %d: got %d %q, %v; want %d", method, key, n.Number,
					status, got, err, want)
			}
		})
	}
	wg.Wait()
}

func TestRequestsKeepCallingObjectsWhileTheirNodeStops(t *testing.T) {
	const calls = 50
	c := startTallies(t)

	for i, n := range c.All {
		var visitors sync.WaitGroup
		visitors.Go(func() { checkTallies(t, n, fmt.Sprint("add/", calls), (i+1)*calls) })
		cmdtest.EventuallyWithin(t, patience, "all requests have begun", func() bool {
			return strings.Count(c.log.String(), "has begun") == (i+1)*tallies
		})

		err := n.Stop(t.Context())
		visitors.Wait()
		check(t, err)
		check(t, c.Start(n))
		c.serving()
		awaitProbe(t, n.Addrs, http.StatusOK)
	}
}

func TestWebPortOfANodeThatIsCutOffServesNothingStale(t *testing.T) {
	c := startTallies(t)
	lonely, others := c.All[0], c.All[1:]
	signalOthers := func(s syscall.Signal) {
		for _, n := range others {
			n.Signal(s)
		}
	}
	checkTallies(t, lonely, "add", 1)

	// The node misses a write to each object, and wakes when nobody can tell it so.
	lonely.Signal(syscall.SIGSTOP)
	for key := range tallies {
		cmdtest.EventuallyWithin(t, patience, "the others serve the object", func() bool {
			_, got, _ := fetch(others[0], "", fmt.Sprintf("/%d/get", key))
			return got == "1"
		})
	}
	checkTallies(t, others[0], "add", 2)
	signalOthers(syscall.SIGSTOP)
	lonely.Signal(syscall.SIGCONT)

	var readers sync.WaitGroup
	for key := range tallies {
		readers.Go(func() {
			if got := readWithin(t, 3*time.Second, lonely, key); got == "1" {
				t.Errorf("object %d has answered with its old value", key)
			}
		})
	}
	readers.Wait()

	signalOthers(syscall.SIGCONT)
	for key := range tallies {
		cmdtest.EventuallyWithin(t, patience, "the node serves the new value", func() bool {
			got := readWithin(t, patience, lonely, key)
			if got == "1" {
				t.Fatalf("object %d has answered with its old value after the cut", key)
			}
			return got == "2"
		})
	}
}

// readWithin returns the body of a read, which is empty if none comes in time.
func readWithin(t *testing.T, limit time.Duration, n *local.Node, key int) string {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	q, _ := http.NewRequestWithContext(ctx, "GET", fmt.Sprintf("http://%s/%d/get", n.Web, key), nil)
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		return ""
	}
	defer r.Body.Close()

	b, _ := io.ReadAll(r.Body)
	return string(b)
}
