//go:build mutant

package flow_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/internal/cause"
)

func TestKeysSeeMutants(t *testing.T) {
	for way, mutant := range map[string]*bool{
		"message":           &cause.Mutant.IgnoresDue,
		"pages by schedule": &cause.Mutant.CountsPages,
		"renewed schedule":  &cause.Mutant.NeverChanges,
		"declared times":    &cause.Mutant.DeclaredInherits,
	} {
		*mutant = true
		err := checkKeys(t, way)
		*mutant = false
		if err == nil {
			t.Errorf("%s: the mutant is not noticed", way)
		}
		t.Log(err)
	}
}
