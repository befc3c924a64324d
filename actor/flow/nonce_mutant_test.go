//go:build mutant

package flow_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestKeysSeeMutants(t *testing.T) {
	for way, mutant := range map[string]string{
		"message":           "cause.IgnoresDue",
		"pages by schedule": "cause.CountsPages",
		"renewed schedule":  "cause.NeverChanges",
		"declared times":    "cause.DeclaredInherits",
	} {
		disable := mutants.Enable(t, mutant)
		err := checkKeys(t, way)
		disable()
		if err == nil {
			t.Errorf("%s: the mutant is not noticed", way)
		}
		t.Log(err)
	}
}
