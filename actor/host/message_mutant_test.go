//go:build mutant

package host

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
)

func TestRulesOfDeliverySeeMutants(t *testing.T) {
	for rule, flag := range map[string]*bool{
		"a dropped batch holds up the rest":   &Mutant.BundleGoesOn,
		"a drop reaches the rest":             &Mutant.EndlessBundle,
		"a long message delays no report":     &Mutant.NeverJoins,
		"a crowd is tried alone":              &Mutant.BlamesCrowd,
		"probation ends for a backlog":        &post.Mutant.SuspectsAll,
		"a retry of a wrong clock comes soon": &post.Mutant.TrustsRetry,
	} {
		*flag = true
		err := inPost(t, deliveryRules[rule], actor.Interleaved())
		*flag = false
		if err == nil {
			t.Errorf("%s: its mutant is not noticed", rule)
		}
		t.Logf("%s: %v", rule, err)
	}
}
