//go:build mutant

package work

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestStoriesOfSchedulesSeeMutants(t *testing.T) {
	for _, name := range []string{"work.ForgetsRuns", "work.RenewalIgnored", "work.DueDropped",
		"work.RunningInherited", "work.MovedRunsTwice", "work.PausesInAutumn", "work.TrustsTimes",
		"work.PullsEagerly"} {
		disable := mutants.Enable(t, name)
		if len(tellStories()) == 0 {
			t.Errorf("%s: not noticed", name)
		}
		disable()
	}
}
