package js_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// These tests concern the round trips that a child saves, and what must hold in spite of that.

func TestV8BlamesTheLoopWithinABatch(t *testing.T) {
	code := newV8Program(t, scratchpad)
	code.CPU = 300 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		p := pad{jstest.NewWith(t, js.Config{Isolates: 1}, code), t}
		names := []string{"Pad/before", "Pad/loops", "Pad/after"}
		bodies := []string{`return this.add(1)`, `this.add(1); for (;;);`, `return this.add(1)`}
		for _, name := range names {
			p.Call(name, "add", 0)
		}
		synctest.Wait()

		count, resume := p.Runtime.GatherSteps()
		var calls []*actor.Pending
		for i, name := range names {
			calls = append(calls, p.Ref(name).Start(t.Context(), "run", bodies[i]))
			synctest.Wait()
		}
		if n := count(); n != len(names) {
			t.Errorf("the batch has %d steps", n)
		}
		resume()

		var errs []error
		for _, call := range calls {
			errs = append(errs, call.Wait(t.Context(), nil))
		}
		for i, err := range errs {
			stored := p.Call(names[i], "add", 0)
			if err == nil && stored != "1" || i > 0 && (err == nil || stored != "0") {
				t.Errorf("%s has stored %s after %v", names[i], stored, err)
			}
		}

		p.Call("Pad/after", "note", 7)
		for range 2 {
			p.Call("Pad/loops", "run", bodies[1])
		}
		if got := p.Runtime.Isolates().Culprits; !slices.Equal(got, []string{"Pad/loops"}) {
			t.Errorf("the culprits are %q", got)
		}
		if got := p.Call("Pad/after", "run", `return this.notes`); got != "[7]" {
			t.Errorf("a later loop has reset a neighbour: %s", got)
		}
	})
}

func TestV8CountsWithoutARoundTrip(t *testing.T) {
	var mu sync.Mutex
	var awaited []string
	defer js.WatchStorage(func(name, key string, isAwaited bool) error {
		mu.Lock()
		defer mu.Unlock()
		if isAwaited {
			awaited = append(awaited, name+" "+key)
		}
		return nil
	})()

	p := newV8Pad(t, js.Config{})
	for i := range 10 {
		p.want(`return this.add(1)`, fmt.Sprint(i+1))
	}
	p.want(`for (let i = 0; i < 100; i++) storage.kv.get("other"); return 0`, "0")

	mu.Lock()
	defer mu.Unlock()
	if !slices.Equal(awaited, []string{"get n", "get other"}) {
		t.Errorf("the child has waited for %q", awaited)
	}
}

func TestV8ReportsNoWriteThatHasFailed(t *testing.T) {
	defer js.WatchStorage(func(_, key string, _ bool) error {
		if key == "refused" {
			return errors.New("no room")
		}
		return nil
	})()

	p := newV8Pad(t, js.Config{})
	const attempt = `storage.kv.put("n", 5)
		try { storage.kv.put(%s) } catch (e) { return "caught" }
		return "stored"`
	p.want(fmt.Sprintf(attempt, `"refused", 1`), "error no room")
	p.want(`return this.add(0)`, "0")

	for _, args := range []string{`"refused", [1]`, `"k".repeat(2e5), 1`, `"k", () => {}`} {
		p.want(fmt.Sprintf(attempt, args), `"caught"`)
	}
}

func TestV8ReadsWhatQuickJSReads(t *testing.T) { compareEngines(t, "storage.js") }

func TestV8KeepsASpareWhileItHasChildren(t *testing.T) {
	if js.OnV8 {
		t.Skip("children that are free of charge have no spare")
	}
	synctest.Test(t, func(t *testing.T) {
		p := newV8Pad(t, js.Config{})
		p.want(`return 1`, "1")
		alone := p.Runtime.Memory().Bytes["isolates"]
		time.Sleep(2 * time.Second) // virtual
		synctest.Wait()
		if n := p.Runtime.Memory().Bytes["isolates"] - alone; !p.Runtime.HasSpare() || n < 8<<20 {
			t.Errorf("the spare is charged %d bytes", n)
		}

		next := newV8Program(t, strings.Replace(scratchpad, "VERSION", "next", 1))
		p.Source.Program.Store(next)
		if got := p.Call("Pad/b", "version", nil); got != `"next"` || p.Runtime.HasSpare() {
			t.Errorf("version %s has not taken the spare", got)
		}

		time.Sleep(7 * time.Minute) // virtual
		synctest.Wait()
		if n := p.Runtime.Memory().Bytes["isolates"]; n != 0 || p.Runtime.HasSpare() {
			t.Errorf("without children, %d bytes are charged", n)
		}
	})
}

func TestV8GivesFewObjectsOneChild(t *testing.T) {
	code := newV8Program(t, scratchpad)
	synctest.Test(t, func(t *testing.T) {
		w := jstest.NewWith(t, js.Config{Isolates: 4}, code)
		for _, c := range []struct{ objects, most, least int }{{15, 1, 1}, {60, 4, 2}} {
			for i := range c.objects {
				w.Call(fmt.Sprint("Pad/", i), "add", 1)
			}
			if n := w.Runtime.Isolates().Open; n < c.least || n > c.most {
				t.Errorf("%d objects have %d children", c.objects, n)
			}
		}
	})
}
