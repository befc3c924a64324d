package garbage

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestChoosePercent(t *testing.T) {
	for _, c := range []struct {
		usual         int
		live, ceiling uint64
		want          int
	}{
		{400, 100, 500, 400}, {400, 10, 500, 400}, {400, 250, 500, 100},
		{400, 900, 500, leastPercent}, {10, 900, 500, 10}, {-1, 900, 500, -1},
	} {
		if got := choosePercent(c.usual, c.live, c.ceiling); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestLastReleaseRestoresTheSetting(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	first, second := Restrain(), Restrain()
	live := make([]byte, 2*restraint.ceiling)
	for i := 0; read("/gc/gogc:percent") != leastPercent; i++ {
		if i == 10_000 {
			t.Fatal("the collector was not restrained")
		}
		runtime.GC()
	}
	runtime.KeepAlive(live)

	first()
	first()
	if restraint.holders != 1 {
		t.Error("one holder has released the other")
	}
	second()
	if got := read("/gc/gogc:percent"); got != 400 {
		t.Errorf("GOGC is %d", got)
	}
}
