//go:build slow

package workerstest

import (
	"encoding/json"
	"testing"

	"github.com/ringfence/ringfence/bench"
)

func TestBenchCountsInJavaScript(t *testing.T) {
	t.Parallel()
	out, err := program(t, "", "bench", "js", "--start", "1", "--objects", "10", "--callers", "4",
		"--duration", "300ms", "--warmup", "0s", "--json").Output()
	check(t, err)
	var results []bench.Result
	check(t, json.Unmarshal(out, &results))
	if r := results[0]; r.Ops == 0 || !r.Check.OK {
		t.Errorf("%+v, check %v", r, r.Check)
	}
}
