package progress

import (
	"fmt"
	"testing"
	"time"
)

func TestMeterEstimatesFromThePaceSoFar(t *testing.T) {
	var m Meter
	for _, step := range []struct {
		what                        string
		second, replicas, handOvers int
		want                        string
	}{
		{"a restart", 0, 0, 5, "<nil>"},
		{"a join", 100, 9, 3, "&{{0 9} {0 3} 0}"},
		{"a third is done", 120, 6, 2, "&{{3 9} {1 3} 40}"},
		{"time passes", 130, 6, 2, "&{{3 9} {1 3} 30}"},
		{"a second join", 130, 12, 4, "&{{3 15} {1 5} 70}"},
		{"an overdue move", 160, 12, 4, "&{{3 15} {1 5} 140}"},
		{"a stall", 180, 12, 4, "&{{3 15} {1 5} 0}"},
		{"the last hand-over", 290, 0, 1, "&{{15 15} {4 5} 10}"},
		{"the end", 300, 0, 0, "<nil>"},
		{"the next join", 900, 2, 1, "&{{0 2} {0 1} 0}"},
	} {
		now := time.Duration(step.second) * time.Second
		m.Observe(now, step.replicas, step.handOvers)
		if got := fmt.Sprint(m.Report(now)); got != step.want {
			t.Errorf("%s: %s, want %s", step.what, got, step.want)
		}
	}
}
