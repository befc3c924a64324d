//go:build mutant

package backup

import "testing"

func TestMutantsOfCopies(t *testing.T) {
	mutant.copyAnywhere = true
	defer func() { mutant.copyAnywhere = false }()
	if copying, writing := mixCopies(t); copying != nil || writing != nil {
		t.Errorf("another rule keeps copies and writers apart: %v, %v", copying, writing)
	}
}
