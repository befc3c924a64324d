//go:build mutant

package backup

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestMutants(t *testing.T) {
	mutants.Enable(t, "backup.StopsAlone", "backup.ForgetsMembers")
	if timeStop(t, 20*time.Second) == 20*time.Second {
		t.Error("no test notices a node that stops alone")
	}
	if checkKeeps(t) == nil {
		t.Error("no test notices that members are forgotten")
	}
}
