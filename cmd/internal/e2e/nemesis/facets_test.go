//go:build linux && slow

package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// facetPaths names the counters of each tree in testdata/facets: the root's, and those of facets.
var facetPaths = [...]string{"", "a", "ab", "c"}

const (
	facetTrees    = 12
	facetCounters = facetTrees * len(facetPaths)
	facetCallers  = 8

	abortedText = "status 500: Error: aborted by the test"
)

// TestFacets counts in objects and their facets, while nodes are killed or restarted and parents
// abort their facets. Each counter's history must be linearizable, and a restart must fail no call.
func TestFacets(t *testing.T) {
	needsNemesis(t)
	for _, fault := range []struct {
		name string
		end  func(*process, *testing.T)
	}{{"kill", (*process).kill}, {"rolling", (*process).stop}} {
		t.Run(fault.name, func(t *testing.T) {
			c := startCluster(t, 3, 16, withWorkers()...)
			c.deploy(t, "facets")
			c.waitSettled(t, time.Minute)
			f, row := startForest(t, c), results(t)

			for range rounds(1, 10) {
				for _, p := range c.nodes {
					f.avoid(p)
					fault.end(p, t)
					row.faults[fault.name]++
					f.awaitAll()
					p.start(t)
					p.waitServing(t)
					c.waitWhole(t, time.Minute)
					f.awaitAll()
				}
			}

			f.check(&row)
			for text, n := range row.failed {
				if fault.name == "rolling" && text != abortedText {
					t.Errorf("a restart has failed %d calls: %s", n, text)
				}
			}
			report.add(row)
		})
	}
}

// forest calls the counters of all trees, and records the results.
type forest struct {
	t    *testing.T
	c    *cluster
	stop func()

	route   sync.RWMutex // read-locked during each request
	avoided *process

	mu  sync.Mutex
	ops [facetCounters][]op
}

func startForest(t *testing.T, c *cluster) *forest {
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	f := &forest{t: t, c: c, stop: func() { cancel(); callers.Wait() }}
	t.Cleanup(f.stop)

	for range facetCallers {
		callers.Go(func() {
			for ctx.Err() == nil {
				f.callAny()
				time.Sleep(rand.N(20 * time.Millisecond))
			}
		})
	}
	return f
}

func (f *forest) callAny() {
	key := rand.IntN(facetCounters)
	if rand.IntN(20) == 0 {
		_, _ = f.visit("abort", key) // it changes no counter
		return
	}

	o, action := op{Key: key, Get: rand.IntN(4) == 0, Start: now()}, "add"
	if o.Get {
		action = "get"
	}
	value, err := f.visit(action, key)
	o.Value, o.End = value, now()
	if err != nil {
		o.Fail, _, _ = strings.Cut(err.Error(), " to node ")
		o.Outcome = actor.MayHaveRun
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.ops[key] = append(f.ops[key], o)
}

func (f *forest) visit(action string, key int) (int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()

	path := fmt.Sprintf("/%s/%d/%s", action, key/len(facetPaths), facetPaths[key%len(facetPaths)])

	f.route.RLock()
	defer f.route.RUnlock()
	others := slices.DeleteFunc(slices.Clone(f.c.nodes),
		func(p *process) bool { return p == f.avoided })
	body, err := anyOf(others).visit(ctx, http.MethodPost, path, "")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(body, 10, 64)
}

// avoid sends all further requests to the other nodes, as a load balancer would. They still call
// the objects that p owns.
func (f *forest) avoid(p *process) {
	f.route.Lock()
	f.avoided = p
	f.route.Unlock()
	f.awaitAll() // so that the fault meets calls in progress
}

// awaitAll waits until each counter has acknowledged a new increment.
func (f *forest) awaitAll() {
	f.t.Helper()
	since := now()
	err := persist(f.t, 2*time.Minute, func() error {
		if key, ok := f.findStalled(since); ok {
			_, err := f.visit("get", key)
			return fmt.Errorf("counter %d has not grown; a read has the error %v", key, err)
		}
		return nil
	})
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *forest) findStalled(since time.Duration) (key int, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	isNew := func(o op) bool { return o.ok() && !o.Get && o.Start > since }
	for key, ops := range f.ops {
		if !slices.ContainsFunc(ops, isNew) {
			return key, true
		}
	}
	return 0, false
}

// check ends the calls, and compares each history with the counter's final value.
func (f *forest) check(r *row) {
	f.stop()
	for key, ops := range f.ops {
		var final int64
		err := persist(f.t, time.Minute, func() (err error) {
			final, err = f.visit("get", key)
			return err
		})
		if err == nil {
			err = checkCounter(ops, final)
		}
		if err != nil {
			f.t.Errorf("counter %d: %v", key, err)
			r.violations++
		}

		r.calls += len(ops)
		for _, o := range ops {
			r.longest = max(r.longest, o.End-o.Start)
			if !o.ok() {
				r.failed.add(o.Fail, 1)
			}
		}
	}
}
