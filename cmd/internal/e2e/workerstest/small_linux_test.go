//go:build slow

package workerstest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var (
	smallMiB     = flag.String("small.mib", "512,512,512,512", "the memory limits of four nodes")
	smallTime    = flag.Duration("small.time", 30*time.Second, "how long their load lasts")
	smallWriters = flag.Int("small.writers", 128, "how many callers write large values to them")
	smallBinary  = flag.String("small.binary", "", "their program, if it is not the test's")
)

const smallProject = `{
  "name": "small", "main": "worker.js", "compatibility_date": "2026-06-01",
  "assets": {"directory": "public"},
  "r2_buckets": [{"binding": "FILES", "bucket_name": "files"}],
  "kv_namespaces": [{"binding": "KV", "id": "values"}],
  "d1_databases": [{"binding": "DB", "database_name": "rows", "database_id": "rows"}]
}`

const smallWorker = `export default {
  async fetch(request, env) {
    const [, binding, key] = new URL(request.url).pathname.split('/')
    try {
      await env[binding].put(key, request.body)
      return new Response('stored')
    } catch (error) {
      return new Response(String(error), { status: 500 })
    }
  },
}`

// overloadText matches what a user may be told by a node that has too much to do, or that
// hands a busy shard to the new one.
var overloadText = regexp.MustCompile(`(?i)overloaded|busy|deadline|timed out|in time|object has moved`)

// smallCluster is nodes in cgroups, with the default flags.
type smallCluster struct {
	*cluster
	cgroups []cmdtest.Cgroup
	caller  *client.Client
	noise   []byte

	requests context.Context // ends when a node does
	abort    context.CancelFunc
}

// Three nodes get large values and each kind of upload at once, while a fourth joins.
func TestNodesFitSmallContainers(t *testing.T) {
	slowtest.Step(t, "memory")
	s := startSmall(t, "--workers")
	save(t, s.project, files{"worker.js": smallWorker, "wrangler.json": smallProject,
		"public/index.html": "hello", "rows.sql": "CREATE TABLE IF NOT EXISTS t(v); DELETE FROM t;" +
			strings.Repeat(fmt.Sprintf("INSERT INTO t VALUES('%x');\n", s.noise[:10_000]), 1000)})
	s.does("deploy")
	check(t, s.putValues("exported", 10))
	s.does("export", "Map/exported", "--out", "map.jsonl")
	check(t, s.putValues("exported", 1))

	s.runLoads(s.valueLoad(),
		smallLoad{"R2 files", 8, func(i int) error { return s.upload("FILES", i, 32<<20) }},
		smallLoad{"KV values", 2, func(i int) error { return s.upload("KV", i, 25<<20) }},
		smallLoad{"deployments", 1, func(int) error {
			asset := append([]byte(rand.Text()), s.noise[:24<<20]...)
			err := os.WriteFile(filepath.Join(s.project, "public/film"), asset, 0o644)
			return cmp.Or(err, s.command("deploy"))
		}},
		smallLoad{"imports", 1, func(int) error {
			// The write gives the next import something to replace.
			return cmp.Or(s.command("import", "map.jsonl", "--replace"), s.putValues("exported", 1))
		}},
		smallLoad{"SQL files", 1, func(int) error {
			return s.command("d1", "execute", "DB", "--file", "rows.sql")
		}})
	check(t, s.upload("FILES", 0, 100<<20))
}

func TestNodesWithoutWorkersFitSmallContainers(t *testing.T) {
	slowtest.Step(t, "memory")
	s := startSmall(t)
	s.runLoads(s.valueLoad())
}

const fanOutProject = `{
  "name": "fan-out", "main": "worker.js", "compatibility_date": "2026-06-01",
  "durable_objects": {"bindings": [{"name": "INBOX", "class_name": "Inbox"}]},
  "migrations": [{"tag": "v1", "new_sqlite_classes": ["Inbox"]}]
}`

// fanOutWorker keeps 25 MiB of calls unanswered on one node, until the last one arrives.
const fanOutWorker = `import { DurableObject } from 'cloudflare:workers'
const CALLS = 100
export class Inbox extends DurableObject {
  arrived = 0
  async deliver(document) {
    this.arrived++
    while (this.arrived < CALLS) await scheduler.wait(10)
  }
}
export default {
  fetch(request, env) {
    const kind = new URL(request.url).pathname
    const calls = Array.from({ length: CALLS }, (_, i) => env.INBOX.getByName(kind)
      .deliver(new Uint8Array(256 << 10).fill(kind === '/distinct' ? i : 0)))
    return Promise.all(calls).then(() => 'delivered', String).then((text) => new Response(text))
  },
}`

func TestSmallNodesAcceptCallsThatTheyHaveRoomFor(t *testing.T) {
	slowtest.Step(t, "memory")
	s := startSmall(t, "--workers")
	save(t, s.project, files{"worker.js": fanOutWorker, "wrangler.json": fanOutProject})
	s.does("deploy")

	for _, path := range []string{"/shared", "/distinct"} {
		if _, body, err := fetch(s.All[0], "", path); body != "delivered" {
			t.Errorf("%s: %q, %v", path, body, err)
		}
	}
}

func startSmall(t *testing.T, flags ...string) *smallCluster {
	s := &smallCluster{cluster: &cluster{t: t, project: t.TempDir(), log: cmdtest.NewOutput()},
		noise: make([]byte, 100<<20)}
	s.requests, s.abort = context.WithCancel(t.Context())
	rand.Read(s.noise)
	for text := range strings.SplitSeq(*smallMiB, ",") {
		mib, err := strconv.Atoi(text)
		check(t, err)
		s.cgroups = append(s.cgroups, cmdtest.NewCgroup(t, mib<<20))
	}
	s.start(3, flags...)
	return s
}

func (s *smallCluster) start(nodes int, flags ...string) {
	t := s.t
	var err error
	s.Cluster, err = local.New(local.Options{Nodes: nodes, Dir: t.TempDir(), Level: "warn", Web: true,
		Log: s.log, Flags: append(flags, "--timing", "slow"),
		Env: []string{cmdtest.ProgramEnv + "=1"}})
	check(t, err)
	t.Cleanup(func() {
		check(t, s.Kill())
		if t.Failed() {
			t.Logf("the nodes:\n%s", s.log)
		}
	})
	for _, n := range s.All {
		s.startNode(n)
	}
	s.serving()

	s.flags = []string{"--server", strings.Join(s.Servers(), ",")}
	s.caller, err = client.Dial(t.Context(), s.Servers(), nil)
	check(t, err)
	t.Cleanup(s.caller.Close)
	s.watchMemory()
}

func (s *smallCluster) startNode(n *local.Node) {
	c := s.Command(n)
	c.Path = cmp.Or(*smallBinary, c.Path)
	check(s.t, s.StartWith(n, s.cgroups[n.Number-1].Enter(c), nil))
}

// watchMemory reports the peaks and the kills when the test ends.
func (s *smallCluster) watchMemory() {
	peaks := make([]int, len(s.cgroups))
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for waitUntil(s.t.Context(), time.Now().Add(50*time.Millisecond)) {
			for i, g := range s.cgroups {
				peaks[i] = max(peaks[i], g.Anonymous()>>20)
			}
		}
	})

	s.t.Cleanup(func() {
		watcher.Wait()
		s.t.Logf("peak memory without cached files: %v MiB", peaks)
		for i, n := range s.All {
			if kills := s.cgroups[i].Kills(); kills != 0 || !n.Alive() {
				s.t.Errorf("node %d has ended; kills for lack of memory: %d", n.Number, kills)
			}
		}
	})
}

// smallLoad is a request that some callers repeat.
type smallLoad struct {
	name    string
	callers int
	send    func(caller int) error
}

func (s *smallCluster) valueLoad() smallLoad {
	return smallLoad{"values", *smallWriters,
		func(i int) error { return s.putValues(strconv.Itoa(i), 1) }}
}

// runLoads runs all loads at once, until the time is over and a new node has a snapshot. Afterwards
// each request must pass alone, and so must the largest call.
func (s *smallCluster) runLoads(loads ...smallLoad) {
	joiner, err := s.Add()
	check(s.t, err)
	ctx, stop := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for _, l := range loads {
		running.Go(func() { s.repeat(ctx, l) })
	}

	began := time.Now()
	s.await("some data", func() bool { return time.Since(began) > *smallTime/3 })
	s.startNode(joiner)
	s.await("a snapshot", func() bool {
		return time.Since(began) > *smallTime && hasSnapshot(joiner)
	})
	stop()
	running.Wait()

	largest := smallLoad{"largest call", 1, func(int) error { return s.putValues("largest", 16) }}
	for _, l := range append(loads, largest) {
		if err := l.send(0); err != nil {
			s.t.Errorf("%s, after the load: %v", l.name, err)
		}
	}
}

func (s *smallCluster) await(what string, done func() bool) {
	cmdtest.EventuallyWithin(s.t, patience+*smallTime, what, func() bool {
		select {
		case n := <-s.Exits:
			s.abort()
			s.t.Fatalf("node %d has ended: %s", n.Number, n.HowEnded())
		default:
		}
		return done()
	})
}

func hasSnapshot(n *local.Node) bool {
	r, err := http.Get("http://" + n.HTTP + "/metrics")
	if err != nil {
		return false
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	return regexp.MustCompile(`snapshots_installed_total [1-9]`).Match(text)
}

func (s *smallCluster) repeat(ctx context.Context, l smallLoad) {
	var mu sync.Mutex
	var answered int
	var failures []error
	var callers sync.WaitGroup
	for i := range l.callers {
		callers.Go(func() {
			for next := time.Now(); waitUntil(ctx, next); {
				err := l.send(i)
				mu.Lock()
				if err == nil {
					answered++
				} else {
					failures = append(failures, err)
					next = time.Now().Add(time.Second)
				}
				mu.Unlock()
			}
		})
	}
	callers.Wait()

	s.t.Logf("%s: %d answered, %d refused %v", l.name, answered, len(failures),
		failures[:min(1, len(failures))])
	if answered == 0 && l.callers == *smallWriters {
		s.t.Errorf("%s: all were refused, so the run shows nothing", l.name)
	}
	for _, err := range failures {
		if !overloadText.MatchString(err.Error()) {
			s.t.Errorf("%s: no clear refusal: %v", l.name, err)
			break
		}
	}
}

// putValues stores values of nearly 2 MiB in one call. Sixteen of them fill a call.
func (s *smallCluster) putValues(key string, count int) error {
	const size = 2_080_000
	values := map[string]any{"version": rand.Text()}
	for i := range count {
		values[strconv.Itoa(i)] = s.noise[i*size:][:size]
	}

	ctx, cancel := context.WithTimeout(s.requests, time.Minute)
	defer cancel()
	return s.caller.Object("Map", key).Call(ctx, "Put", values, nil)
}

func (s *smallCluster) upload(binding string, caller, size int) error {
	url := fmt.Sprintf("http://%s/%s/%d", s.All[caller%s.Nodes].Web, binding, caller)
	q, err := http.NewRequestWithContext(s.requests, "POST", url, bytes.NewReader(s.noise[:size]))
	if err != nil {
		return err
	}
	r, err := (&http.Client{Timeout: patience}).Do(q)
	if err != nil {
		return err
	}
	defer r.Body.Close()

	body, err := io.ReadAll(r.Body)
	if string(body) != "stored" {
		return errors.Join(err, fmt.Errorf("status %d: %s", r.StatusCode, body))
	}
	return nil
}

func (s *smallCluster) command(args ...string) error {
	c := cmdtest.Command(s.requests, slices.Concat(args, s.flags)...)
	c.Dir = s.project
	out, err := c.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}
