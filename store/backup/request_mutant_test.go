//go:build mutant

package backup

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestMutantsOfUploads(t *testing.T) {
	mutants.Enable(t, "backup.StoredByName")
	if err := putOverFile(t, "some"); err != nil {
		t.Errorf("the comparison of bytes is not what refuses another file: %v", err)
	}
}
