//go:build mutant

package backup

import (
	"testing"
	"time"
)

func TestMutants(t *testing.T) {
	mutant.stopsAlone, mutant.forgetsMembers = true, true
	defer func() { mutant.stopsAlone, mutant.forgetsMembers = false, false }()
	if timeStop(t, 20*time.Second) == 20*time.Second {
		t.Error("no test notices a node that stops alone")
	}
	if checkKeeps(t) == nil {
		t.Error("no test notices that members are forgotten")
	}
}
