package js_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestIdleObjectKeepsNoResult(t *testing.T) {
	const objects, size = 16, 4 << 20
	w := jstest.New(t, fmt.Sprintf(`import { DurableObject } from "cloudflare:workers"
		export class Report extends DurableObject {
			async make() {
				await scheduler.wait(1)
				return "x".repeat(%d)
			}
		}`, size))
	measure := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // which empties the pools
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}

	var before int64
	for i := range objects + 1 {
		var text string
		err := w.Ref(fmt.Sprint("Report/", i)).Call(t.Context(), "make", nil, &text)
		if err != nil || len(text) != size {
			t.Fatalf("got %d bytes, %v", len(text), err)
		}
		if i == 0 {
			before = measure()
		}
	}
	if growth := measure() - before; growth > objects*size/2 {
		t.Errorf("%d idle objects keep %d MiB", objects, growth>>20)
	}
}
