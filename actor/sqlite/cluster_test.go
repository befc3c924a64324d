package sqlite_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestOwnersDie counts in databases while their owners lose their power. Each call that was
// answered has taken effect exactly once.
func TestOwnersDie(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, boxes(itemTable))
		const objects = 3
		var sent [objects]int
		var wg sync.WaitGroup
		stop := make(chan struct{})
		for i := range objects {
			ref := c.Client().Object("Box", fmt.Sprint("k", i))
			wg.Go(func() {
				for {
					select {
					case <-stop:
						return
					case <-time.After(20 * time.Millisecond):
					}
					sent[i]++
					once := actor.Idempotent(fmt.Sprint(sent[i]))
					if err := ref.Call(t.Context(), "Add", nil, nil, once); err != nil {
						t.Errorf("call %d of object %d: %v", sent[i], i, err)
						return
					}
				}
			})
		}
		for n := range slowtest.Pick(2, 6) {
			time.Sleep(time.Second)
			owner := c.Owner("Box", fmt.Sprint("k", n%objects))
			c.Kill(owner)
			time.Sleep(time.Second)
			c.Restart(owner)
		}
		close(stop)
		wg.Wait()
		for i := range objects {
			ref := c.Client().Object("Box", fmt.Sprint("k", i))
			n, err := actor.Call[int](t.Context(), ref, "Count", nil)
			if err != nil || n != sent[i] {
				t.Errorf("object %d has counted %d calls, and %d were answered: %v", i, n, sent[i],
					err)
			}
			if got, err := actor.Call[string](t.Context(), ref, "Check", nil); got != "ok" {
				t.Errorf("the database of object %d: %s, %v", i, got, err)
			}
		}
	})
}

var many = flag.Int("sql.objects", 200, "how many objects have databases in TestManyObjects")

// TestManyObjects: a node has many objects with databases, and few of these are open. It logs what
// that costs, which is true with -sql.objects 100000 on a machine that does nothing else.
func TestManyObjects(t *testing.T) {
	slowtest.Only(t)
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	most := max(*many/100, 2)
	sqlite.SetMaxOpen(most)
	c := nodetest.Start(t, 1, actor.Define("Box", newBox(itemTable), actor.IdleTimeout(time.Hour)))
	object := func(i int) actor.Ref { return c.Client().Object("Box", fmt.Sprint("k", i)) }
	const callers = 16
	var wg sync.WaitGroup
	for caller := range callers {
		wg.Go(func() {
			for i := caller; i < *many; i += callers {
				once := actor.Idempotent("first") // so that the client repeats it on a slow machine
				if err := object(i).Call(t.Context(), "Add", nil, nil, once); err != nil {
					t.Errorf("object %d: %v", i, err)
					return
				}
			}
		})
	}
	wg.Wait()
	if n := sqlite.Opened(); n > most+callers {
		t.Errorf("%d databases are open; want %d", n, most)
	}
	t.Logf("%d objects, %d open databases, %s", *many, sqlite.Opened(), resident())
	took := make([]time.Duration, min(*many-most-callers, 2000))
	for i := range took { // those that were closed first
		began := time.Now()
		n, err := actor.Call[int](t.Context(), object(i), "Count", nil)
		took[i] = time.Since(began)
		if err != nil || n != 1 {
			t.Fatalf("object %d has %d, %v", i, n, err)
		}
	}
	slices.Sort(took)
	t.Logf("first call after closing: p50 %v, p99 %v, longest %v", took[len(took)/2],
		took[len(took)*99/100], took[len(took)-1])
}

// resident says how much memory this process has, if the system tells.
func resident() string {
	b, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(b), "VmRSS:")
	line, _, _ := strings.Cut(rest, "\n")
	return "resident memory " + strings.TrimSpace(line)
}
