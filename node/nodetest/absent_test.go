package nodetest_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestAbsentMeansAbsent: objects that are read for many absent keys, so that their owners filter
// such reads, have all that calls and imports stored, and nothing that was deleted.
func TestAbsentMeansAbsent(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Map())
		rng := rand.New(rand.NewPCG(1, 0))
		names := make([]string, 120)
		for i := range names {
			names[i] = fmt.Sprint("k", i)
		}
		model := map[string]map[string]string{"a": {}, "b": {}, "c": {}}
		for step := range 150 {
			key, name := string(rune('a'+rng.IntN(3))), names[rng.IntN(len(names))]
			ref := c.Client().Object("Map", key)
			var err error
			switch k := rng.IntN(12); {
			case step == 75:
				c.Add() // snapshots fill it, and it takes shards
				c.Settle()
			case k == 0:
				c.Move("Map", key)
			case k == 1:
				err = operator(c).Delete(t.Context(), ops.DeleteRequest{Object: "Map/" + key})
				clear(model[key])
			case k < 4:
				var l ops.Line
				if l, err = ops.ParseLine(1, fmt.Appendf(nil,
					`{"object":"Map/%s","storage":[{"key":%q,"value":"x"}]}`, key, name)); err == nil {
					_, err = operator(c).Import(t.Context(), thenError([]ops.Line{l}, nil),
						ops.ImportOptions{Existing: ops.Replace})
				}
				model[key] = map[string]string{name: "x"}
			default:
				mustCall[int](t, ref, "Put", map[string]string{name: "y"})
				model[key][name] = "y"
			}
			time.Sleep(10 * time.Millisecond)
			got := mustCall[map[string]string](t, ref, "Get", names)
			if err != nil || !maps.Equal(got, model[key]) {
				t.Fatalf("step %d: %v, want %v; %v", step, got, model[key], err)
			}
		}
	})
}
