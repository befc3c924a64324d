//go:build mutant

package host

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestFailedReadSeesMutants(t *testing.T) {
	defer mutants.Enable(t, "host.CommitsAfterFailedRead")()
	if checkFailedRead(t, "delete", "ignores it") == nil {
		t.Error("not noticed")
	}
}
