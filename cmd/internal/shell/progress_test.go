//go:build slow

package shell

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressInALogIsSparse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var errs strings.Builder
		step := (&App{Err: &errs}).ShowSteps("finding")
		for i := range int64(600) {
			step.SetShare("copying", i, 600)
			time.Sleep(time.Second)
		}
		step.Stop()
		if strings.Count(errs.String(), "\n") != 13 || !strings.Contains(errs.String(), "50 %") {
			t.Errorf("in ten minutes:\n%s", &errs)
		}
	})
}
