//go:build mutant

package backup

import "testing"

func TestMutantsOfUploads(t *testing.T) {
	mutant.storedByName = true
	defer func() { mutant.storedByName = false }()
	if err := putOverFile(t, "some"); err != nil {
		t.Errorf("the comparison of bytes is not what refuses another file: %v", err)
	}
}
