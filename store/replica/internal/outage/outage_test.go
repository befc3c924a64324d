package outage

import (
	"strings"
	"testing"
	"time"
)

func TestOnlyLastingOrRepeatedFailuresAddUp(t *testing.T) {
	r := strings.Repeat
	// A character is a second: x fails, a dot works, and a space is not observed.
	for name, c := range map[string]struct {
		history string
		lasts   bool
	}{
		"a slow failover":            {r("x", 10), false},
		"an outage":                  {r("x", 20), true},
		"an outage that has ended":   {r("x", 600) + ".x.x", false},
		"restarts":                   {r("xxxx......", 8), true},
		"restarts that have ended":   {r("xxxx......", 80) + r(".", 20), false},
		"rare failures":              {r("x"+r(".", 15), 1000), false},
		"observers that take turns":  {r("xxxxx"+r(" ", 30), 4), true},
		"an observer that came back": {r("xxxx.", 80) + r(" ", 120) + "x", false},
	} {
		var clock Clock
		for i, second := range c.history {
			if second == ' ' {
				clock.EndEpisode()
			} else {
				clock.Observe(time.Duration(i)*time.Second, time.Second, second == 'x')
			}
		}
		if got := clock.Total(); got >= 20*time.Second != c.lasts {
			t.Errorf("%s: %v", name, got)
		}
	}
}
