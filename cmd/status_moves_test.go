package cmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestStatusShowsARebalancing(t *testing.T) {
	for seconds, left := range map[int]string{0: "time left unknown", 90: "about 1m30s left"} {
		var out strings.Builder
		err := writeStatus(&out, &ops.Status{Rebalancing: &ops.Rebalancing{SecondsLeft: seconds,
			Replicas:  ops.MoveCount{Done: 12, Total: 48},
			HandOvers: ops.MoveCount{Done: 4, Total: 16}}}, nil)
		want := "\nrebalancing: 12 of 48 replicas, 4 of 16 hand-overs, " + left + "\n"
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("want %q, got %v:\n%s", want, err, &out)
		}
	}
}
