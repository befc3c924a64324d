//go:build mutant

package backup

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestMutantsOfCopies(t *testing.T) {
	mutants.Enable(t, "backup.CopyAnywhere")
	if copying, writing := mixCopies(t); copying != nil || writing != nil {
		t.Errorf("another rule keeps copies and writers apart: %v, %v", copying, writing)
	}
}
