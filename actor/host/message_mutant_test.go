//go:build mutant

package host

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestRulesOfDeliverySeeMutants(t *testing.T) {
	for rule, mutant := range map[string]string{
		"a dropped batch holds up the rest":   "host.BundleGoesOn",
		"a drop reaches the rest":             "host.EndlessBundle",
		"a long message delays no report":     "host.NeverJoins",
		"a crowd is tried alone":              "host.BlamesCrowd",
		"probation ends for a backlog":        "post.SuspectsAll",
		"a retry of a wrong clock comes soon": "post.TrustsRetry",
	} {
		disable := mutants.Enable(t, mutant)
		err := inPost(t, deliveryRules[rule], actor.Interleaved())
		disable()
		if err == nil {
			t.Errorf("%s: its mutant is not noticed", rule)
		}
		t.Logf("%s: %v", rule, err)
	}
}
