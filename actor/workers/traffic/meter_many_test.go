package traffic

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestManyIdleVersionsHaveNoSeries(t *testing.T) {
	for count, want := range map[int]int{64: 64, 256: 1} {
		var all []*program.Program
		for i := range count {
			all = append(all, &program.Program{Worker: fmt.Sprint(i)})
		}

		var m Meter
		m.Keep(all)
		m.Count(all[0], Request, 0, false)
		if got := len(m.Totals()) / len(kinds); got != want {
			t.Errorf("%d of %d versions have rows, want %d", got, count, want)
		}
	}
}
