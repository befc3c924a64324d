package nodetest_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRewindWarnsOfOverdueWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class, _ := courierClass("Courier", 50)
		c, _ := startRewindable(t, 1, class)
		runErrand(t, c, "a", errand{Numbers: []int{1}, In: 5 * time.Second})
		point := mustMoment(t, c)
		time.Sleep(6 * time.Second)
		for as, want := range map[string]bool{"": true, "copy": false} {
			notes := mustRewind(t, c, "Courier", "a", point, as).Notes
			if strings.Contains(fmt.Sprint(notes), "is overdue since") != want {
				t.Errorf("as %q: %q", as, notes)
			}
		}
	})
}
