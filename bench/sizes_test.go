//go:build slow

package bench_test

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/serve"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/transport/web"
)

//go:embed testdata/sizes.js
var sizesJS []byte

// Sizes that the benchmark lowers, so that it crosses them sooner.
const (
	activations = 1000
	assetFiles  = 256 // of 64 KiB; twice what the cache holds
	smallBudget = 64 << 20
)

// crossing is work on both sides of a fixed size.
type crossing struct {
	name         string
	below, above int
	// work does one operation of size n. Its cost is reported per unit of n.
	work func(n int) error
}

// BenchmarkSizes compares the CPU time of a unit of work below and above the fixed sizes on the
// path of a call. A ratio above 2 is a cliff. Run it with -benchtime 1x.
func BenchmarkSizes(b *testing.B) {
	suite.EaseGC()
	for _, c := range startSizes(b).listCrossings() {
		b.Run(c.name, func(b *testing.B) {
			below, above := math.Inf(1), math.Inf(1)
			for range 2 * b.N { // other work on the machine only adds time
				below = min(below, c.measure(b, c.below))
				above = min(above, c.measure(b, c.above))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(below, "below-ns")
			b.ReportMetric(above, "above-ns")
			b.ReportMetric(above/below, "ratio")
		})
	}
}

// measure returns the CPU time of a unit in nanoseconds, after one operation has filled caches.
func (c crossing) measure(b *testing.B, n int) float64 {
	work := func() {
		if err := c.work(n); err != nil {
			b.Fatal(err)
		}
	}
	work()
	runtime.GC()
	began, units := bench.OwnCPU(), 0
	if began == 0 {
		b.Skip("this system does not report CPU time")
	}
	for ; bench.OwnCPU()-began < 100*time.Millisecond; units += n {
		work()
	}
	return float64(bench.OwnCPU()-began) / float64(units)
}

// Crossings that write much come last, because their compactions would count for the next one.
func (s *sizes) listCrossings() []crossing {
	return []crossing{
		{"value-cache", 40, 400, s.callWith("ReadValues")},
		{"list-page", 200, 2000, s.callWith("ListValues")},
		{"few-statements", 30, 120, s.callWith("RunStatements")},
		{"many-statements", 120, 500, s.callWith("RunStatements")},
		{"row-chunk", 200, 2000, s.callWith("ReadRows")},
		{"sort", 3000, 30_000, s.callWith("SortRows")},
		{"goroutines", 100, 500, s.callObjects("Pause")},
		{"activations", 2000, 12_000, s.callObjects("Touch")},
		{"write-buffer", 12 << 10, 60 << 10, s.echo},
		{"read-step", 60 << 10, 400 << 10, s.echo},
		{"kept-buffer", 400 << 10, 4 << 20, s.echo},
		{"js-calls", 60, 600, s.fetchWith("call")},
		{"js-stub", 900, 4000, s.fetchWith("call")},
		{"js-argument", 3 << 10, 32 << 10, s.fetchWith("pass")},
		{"js-block", 12 << 10, 64 << 10, s.fetchWith("allocate")},
		{"js-free-memory", 6 << 20, 24 << 20, s.fetchWith("allocateOnce")},
		{"js-stack", 100, 800, s.fetchWith("recurse")},
		{"js-formatters", 400, 1600, s.fetchWith("format")},
		{"js-body", 48 << 10, 4 << 20, s.upload},
		{"assets", 100, assetFiles, s.fetchAssets},
		{"templates", 60, 240, s.createDatabases},
		{"idempotency-keys", 900, 3000, s.callWithKeys},
		{"few-writes", 7, 64, s.callWith("WriteKeys")},
		{"many-writes", 900, 8000, s.callWith("WriteKeys")},
		{"messages", 800, 8000, s.sendMessages},
		{"apply-batch", 48 << 10, 200 << 10, s.callWith("WriteBytes")},
		{"log-tail", 200 << 10, 6 << 20, s.callWith("WriteBytes")},
		{"staged-pages", 1 << 20, 12 << 20, s.callWith("WriteRows")},
	}
}

// sizes is three nodes with the class Sized and the Worker of sizes.js.
type sizes struct {
	ctx      context.Context
	cluster  suite.Cluster
	url      string
	objects  int           // that newObject has named
	received chan struct{} // the last message has arrived
}

func startSizes(b *testing.B) *sizes {
	s := &sizes{ctx: b.Context(), received: make(chan struct{}, 1)}
	sizedClass := actor.Define("Sized", func(_ context.Context, st *actor.State) (*sized, error) {
		return &sized{s: st, received: s.received}, nil
	})
	var pages serve.Config
	e, nodes := inProcessWith(b, func(cfg *node.Config) []actor.Class {
		cfg.MaxActivations, cfg.Timing = activations, "slow"
		wired := wiring.ConfigOf(cfg)
		wired.Workers = deploy.NewFollower(cfg.Logger)
		rt := js.New(js.Config{Source: wired.Workers, Logger: cfg.Logger, Budget: smallBudget,
			Objects: func(id actor.ID) actor.Ref { return s.cluster.Object(id.Class, id.Key) }})
		b.Cleanup(rt.Close)
		wired.Workers.SetEngine(rt)
		pages = serve.Config{Runtime: rt, Pick: wired.Workers.Pick, Logger: cfg.Logger}
		return []actor.Class{sizedClass, rt.Class()}
	})
	s.cluster = e.Cluster
	last := nodes[len(nodes)-1]
	pages.Record, pages.Watched = wiring.Of(last).Tail().Add, wiring.Of(last).Tail().On
	h, err := web.NewHandler(web.Config{Client: last.Client(), Pages: serve.New(pages)})
	if err != nil {
		b.Fatal(err)
	}
	server := httptest.NewServer(h)
	b.Cleanup(server.Close)
	s.url = server.URL
	files, classes := map[string][]byte{}, []string{"Peer"}
	for i := range assetFiles {
		files[fmt.Sprintf("/%d.bin", i)] = bytes.Repeat([]byte{byte(i)}, 64<<10)
	}
	_, err = deploy.Deploy(s.ctx, e.Cluster, &deploy.Upload{Worker: "sizes", Code: sizesJS,
		Bindings: map[string]string{"PEERS": "Peer"}, Assets: &deploy.Assets{Files: files},
		Migrations: []plan.Migration{{Tag: "v1", New: classes}},
		Exports:    program.Exports{Classes: classes, Handlers: []string{"fetch"}},
	}, deploy.Options{By: "bench"})
	if err != nil {
		b.Fatal(err)
	}
	return s
}

func (s *sizes) newObject() actor.Ref {
	s.objects++
	return s.cluster.Object("Sized", fmt.Sprint("new", s.objects))
}

func (s *sizes) callWith(method string) func(int) error {
	return func(n int) error {
		return s.cluster.Object("Sized", fmt.Sprint(method, n)).Call(s.ctx, method, n, nil)
	}
}

// callAll makes n calls, up to 500 at a time.
func (s *sizes) callAll(n int, call func(ctx context.Context, i int) error) error {
	return parallel.Do(s.ctx, min(n, 500), n, call)
}

func (s *sizes) callObjects(method string) func(int) error {
	return func(n int) error {
		return s.callAll(n, func(ctx context.Context, i int) error {
			return s.cluster.Object("Sized", fmt.Sprint(i)).Call(ctx, method, nil, nil)
		})
	}
}

func (s *sizes) echo(n int) error {
	var back []byte
	return s.cluster.Object("Sized", "echo").Call(s.ctx, "Echo", make([]byte, n), &back)
}

func (s *sizes) createDatabases(schemas int) error {
	for i := range schemas {
		if err := s.newObject().Call(s.ctx, "CreateTable", i, nil); err != nil {
			return err
		}
	}
	return nil
}

func (s *sizes) callWithKeys(n int) error {
	o := s.newObject()
	return s.callAll(n, func(ctx context.Context, i int) error {
		return o.Call(ctx, "WriteKeys", 1, nil, actor.Idempotent(fmt.Sprint(i)))
	})
}

func (s *sizes) sendMessages(n int) error {
	if err := s.newObject().Call(s.ctx, "SendMessages", n, nil); err != nil {
		return err
	}
	select {
	case <-s.received:
		return nil
	case <-time.After(time.Minute):
		return fmt.Errorf("the last of %d messages has not arrived", n)
	}
}

func (s *sizes) fetch(method, path, body string) error {
	req, err := http.NewRequestWithContext(s.ctx, method, s.url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, res.Status)
	}
	_, err = io.Copy(io.Discard, res.Body)
	return err
}

func (s *sizes) fetchWith(work string) func(int) error {
	return func(n int) error { return s.fetch(http.MethodPost, fmt.Sprint("/", work, "/", n), "") }
}

func (s *sizes) upload(n int) error {
	return s.fetch(http.MethodPost, "/relay/0", strings.Repeat("x", n))
}

func (s *sizes) fetchAssets(n int) error {
	for i := range n {
		if err := s.fetch(http.MethodGet, fmt.Sprintf("/%d.bin", i), ""); err != nil {
			return err
		}
	}
	return nil
}
