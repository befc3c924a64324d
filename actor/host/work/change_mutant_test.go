//go:build mutant

package work

import "testing"

func TestStoriesOfSchedulesSeeMutants(t *testing.T) {
	for name, flag := range map[string]*bool{
		"ForgetsRuns":      &Mutant.ForgetsRuns,
		"RenewalIgnored":   &Mutant.RenewalIgnored,
		"DueDropped":       &Mutant.DueDropped,
		"RunningInherited": &Mutant.RunningInherited,
		"MovedRunsTwice":   &Mutant.MovedRunsTwice,
		"PausesInAutumn":   &Mutant.PausesInAutumn,
		"TrustsTimes":      &Mutant.TrustsTimes,
		"PullsEagerly":     &Mutant.PullsEagerly,
	} {
		*flag = true
		if len(tellStories()) == 0 {
			t.Errorf("%s: not noticed", name)
		}
		*flag = false
	}
}
