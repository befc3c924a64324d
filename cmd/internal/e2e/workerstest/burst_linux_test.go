//go:build slow

package workerstest

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var burstCalls = flag.Int("burst.calls", 100, "how many results of 20 MB a burst asks for")

const burstProject = `{
  "name": "burst", "main": "worker.js", "compatibility_date": "2026-06-01",
  "durable_objects": {"bindings": [{"name": "THING", "class_name": "Thing"}]},
  "migrations": [{"tag": "v1", "new_sqlite_classes": ["Thing"]}]
}`

const burstWorker = `import { DurableObject } from 'cloudflare:workers'
const SIZE = 20e6
export class Thing extends DurableObject {
  done = Promise.withResolvers()
  wait() { return this.done.promise }
  finish() { this.done.resolve() }
  count() { this.ctx.storage.kv.put('count', (this.ctx.storage.kv.get('count') ?? 0) + 1) }

  report() { this.count(); return new Uint8Array(SIZE) }
  async later() { await scheduler.wait(1000); return new Uint8Array(SIZE) }
  shared() { return this.ready ??= scheduler.wait(2000).then(() => new Uint8Array(SIZE)) }
}
export default {
  async fetch(request, env) {
    const [, method, name] = new URL(request.url).pathname.split('/')
    return new Response(await env.THING.getByName(name)[method]().then(() => 'ok', String))
  },
}`

// Each method is new to the node, so it cannot know that the results will be large.
func TestSmallCallsSurviveABurstOfLargeResults(t *testing.T) {
	slowtest.Step(t, "memory")
	s := startOneGiB(t, "--workers")
	save(t, s.project, files{"worker.js": burstWorker, "wrangler.json": burstProject})
	s.does("deploy")

	for _, path := range []string{"/report/r%d", "/later/l%d", "/shared/s?%d"} {
		s.burstBeside(s.All[0], path)
	}
}

func TestSmallCallsSurviveABurstOfLargeReads(t *testing.T) {
	slowtest.Step(t, "memory")
	s := startOneGiB(t)
	s.noise, s.requests = make([]byte, 20<<20), t.Context()
	const objects = 60
	keys := strings.Fields("0 1 2 3 4 5 6 7 8 9")
	for i := range objects {
		check(t, s.putValues(fmt.Sprint(i), len(keys)))
	}

	answers := make(chan error, *burstCalls)
	for i := range *burstCalls {
		go func() {
			answers <- s.caller.Object("Map", fmt.Sprint(i%objects)).Call(t.Context(), "Get", keys, nil)
		}()
	}
	answered := 0
	for range *burstCalls {
		switch err := <-answers; {
		case err == nil:
			answered++
		case !errors.Is(err, actor.ErrOverloaded) && !errors.Is(err, actor.ErrDeadline):
			t.Errorf("no clear refusal: %v", err)
		}
		check(t, s.putValues("small", 0))
	}

	t.Logf("%d of %d were answered", answered, *burstCalls)
	if answered == 0 {
		t.Error("all were refused")
	}
}

func startOneGiB(t *testing.T, flags ...string) *smallCluster {
	s := &smallCluster{cluster: &cluster{t: t, project: t.TempDir(), log: cmdtest.NewOutput()},
		cgroups: []cmdtest.Cgroup{cmdtest.NewCgroup(t, 1<<30)}}
	s.start(1, flags...)
	return s
}

// burstBeside makes a burst of requests, while small ones wait and others come and go.
func (s *smallCluster) burstBeside(n *local.Node, path string) {
	small := func(path string) {
		if _, body, err := fetch(n, "", path); body != "ok" {
			s.t.Errorf("%s beside a burst: %q, %v", path, body, err)
		}
	}
	quiet := strings.Split(path, "/")[1]
	var waiting sync.WaitGroup
	for range 20 {
		waiting.Go(func() { small("/wait/" + quiet) })
	}

	answers := make(chan string, *burstCalls)
	for i := range *burstCalls {
		go func() {
			_, body, err := fetch(n, "", fmt.Sprintf(path, i))
			answers <- fmt.Sprint(body, " ", err)
		}()
	}
	counts := map[string]int{}
	for i := range *burstCalls {
		counts[<-answers]++
		if i%(*burstCalls/20+1) == 0 {
			small("/count/" + quiet)
		}
	}
	small("/finish/" + quiet)
	waiting.Wait()

	s.t.Logf("%s: %v", path, counts)
	for answer := range counts {
		if answer != "ok <nil>" && !strings.Contains(answer, "make fewer") {
			s.t.Errorf("%s: no clear refusal: %s", path, answer)
		}
	}
	if counts["ok <nil>"] == 0 {
		s.t.Errorf("%s: all were refused", path)
	}
}
