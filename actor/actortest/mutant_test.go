//go:build mutant

package actortest

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

// TestMutantsOfStateVersions checks that random histories notice each rule that is broken.
func TestMutantsOfStateVersions(t *testing.T) {
	for name, mutant := range map[string]string{
		"old code runs newer objects":          "host.IgnoresVersions",
		"first writes store no version":        "host.NoFirstVersion",
		"no record of the class":               "host.NoClassVersion",
		"upgrades do not store their version":  "host.ForgetsUpgrade",
		"DeleteAll leaves the object's record": "host.KeepsVersion",
	} {
		disable := mutants.Enable(t, mutant)
		problem, seed := "", uint64(0)
		for ; problem == "" && seed < 300; seed++ {
			problem = history(t, seed)
		}
		disable()
		if problem == "" {
			t.Errorf("%s: not noticed in %d histories", name, seed)
		}
		t.Logf("%s: seed %d: %s", name, seed-1, problem)
	}
}
