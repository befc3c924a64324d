package suite

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	listPage     = 1000
	listStorers  = 96 // goroutines that store the objects; a node serves 256 requests at a time
	listChangers = 16 // goroutines that store and delete other objects during the listing
)

func listWorkload() Workload {
	l := bench.Load{Callers: 1, Objects: 1_000_000, Window: time.Hour, Timeout: 30 * second}
	short := l
	short.Objects = 100_000
	return Workload{Name: "list", Summary: "listing a million objects while others come and go",
		Nodes:   3,
		Default: Options{Load: l}, Short: Options{Load: short},
		Text: "--objects objects are stored. Then one caller lists them all, " +
			strconv.Itoa(listPage) + " at a time, each page from the cursor of the one before, " +
			"while others are stored and deleted. " +
			"The measurement ends soon after a whole list. " +
			"The resident memory of the nodes before and after shows whether listing uses " +
			"memory. Each unchanged object must be listed exactly once.",
		run: runList}
}

func runList(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
	if len(e.Servers) == 0 {
		return nil, errNoServers
	}

	t := &lists{e: e, keys: newKeys(ctx), load: o.Load, seen: make([]uint8, o.Objects)}
	if err := parallel.Do(ctx, listStorers, o.Objects, func(ctx context.Context, i int) error {
		return t.store(ctx, t.keys.of(i))
	}); err != nil {
		return nil, fmt.Errorf("cannot store the objects to list: %w", err)
	}
	before, measured := e.resident(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var changers sync.WaitGroup
	for i := range listChangers {
		changers.Go(func() { t.change(ctx, i) })
	}
	for began := time.Now(); t.changed.Load() == 0 && time.Since(began) < o.Timeout; {
		sleep.For(ctx, time.Millisecond) // a short list would be over before the first change
	}
	l := o.Load
	l.Warmup, l.Limit = 0, o.Objects*5/4/listPage+2 // the changers' objects are listed too
	r, err := e.drive(ctx, t, l, e.hooks())
	if after, ok := e.resident(ctx); ok && measured && r != nil {
		r.Figures = append(r.Figures,
			newFigure("resident memory of the nodes before", before/1e6, "MB"),
			newFigure("resident memory of the nodes after", after/1e6, "MB"))
	}
	cancel()
	changers.Wait()
	return r, err
}

// resident returns the memory of all nodes, if their metrics can be read.
func (e *Env) resident(ctx context.Context) (sum float64, ok bool) {
	all, err := e.metrics(ctx, e.Servers)
	for _, m := range all {
		sum += m["process_resident_memory_bytes"]
	}
	return sum, err == nil && sum > 0
}

// lists is the target whose operations each list one page.
type lists struct {
	e       *Env
	keys    keys
	load    bench.Load
	changed atomic.Int64 // objects that were stored and deleted

	// The state of the single caller.
	cursor string
	seen   []uint8 // how often each object has appeared in this listing
	whole  int64   // completed listings
	wrong  []string
}

func (*lists) Close() error { return nil }

func (t *lists) ops() *ops.Client { return ops.New(t.e.Cluster, t.e.Servers[:1], t.load.Timeout) }

func (t *lists) store(ctx context.Context, key string) error {
	object := classes.Counter + "/" + key
	line, err := json.Marshal(map[string]any{"object": object,
		"storage": []any{map[string]any{"key": "n", "value": 1}}})
	if err != nil {
		return err
	}
	return t.ops().Change(ctx, ops.ChangeRequest{Object: object, Line: line})
}

// change stores and deletes objects between the others until ctx ends.
func (t *lists) change(ctx context.Context, from int) {
	for i := from; ctx.Err() == nil; i = (i + 7919) % len(t.seen) {
		key := t.keys.of(i) + "~" + strconv.Itoa(from)
		if t.store(ctx, key) != nil {
			continue // the next one may succeed
		}
		if t.ops().Delete(ctx, ops.DeleteRequest{Object: classes.Counter + "/" + key}) == nil {
			t.changed.Add(1)
		}
	}
}

func (t *lists) Do(ctx context.Context, _ bench.Op) error {
	page, err := t.ops().Objects(ctx, ops.ObjectsRequest{Class: classes.Counter,
		Prefix: string(t.keys), Limit: listPage, Cursor: t.cursor})
	if err != nil {
		return err
	}
	for _, o := range page.Objects {
		if i, err := strconv.Atoi(strings.TrimPrefix(o.Key, string(t.keys))); err == nil &&
			i < len(t.seen) {
			t.seen[i]++
		}
	}
	if t.cursor = page.Cursor; t.cursor == "" {
		t.whole++
		for i, n := range t.seen {
			if n != 1 {
				t.wrong = append(t.wrong, fmt.Sprintf("object %d was listed %d times", i, n))
			}
		}
		clear(t.seen)
	}
	return nil
}

// Verify implements Verifier.
func (t *lists) Verify(context.Context, *bench.Tally) (*bench.Check, error) {
	c := &bench.Check{OK: true,
		What:         "each unchanged object was listed once, while others changed",
		Acknowledged: int64(len(t.seen)), Counted: int64(len(t.seen) - len(t.wrong))}
	if t.whole == 0 {
		c.Fail("no listing finished")
	}
	if t.changed.Load() == 0 {
		c.Fail("no object changed during the listing")
	}
	for _, w := range t.wrong {
		c.Fail("%s", w)
	}
	return c, nil
}
