//go:build mutant

package group

import (
	"os"
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

// TestScriptedMutants catches the mutants whose cases the simulation rarely reaches.
func TestScriptedMutants(t *testing.T) {
	for name, check := range map[string]func(*testing.T) []string{
		"group.PromiseAsCandidate":   promisesOfOthers,
		"group.PromiseWithoutTerm":   promisesOfOthers,
		"group.VoteInPresentTerm":    votesInPresentTerm,
		"group.OvertakingProvesConf": overtakenChanges,
		"group.StoredConfNotHeld":    earlyPromises,
		"group.ConfCommitsLater":     lateChanges,
		"group.SickKeepsLead":        checkRetreats,
		"group.SickNeverCampaigns":   checkSickElections,
		"group.RefusedIsSilent":      leaderlessSwaps,
		"group.LeaseNotLowered":      leasesOfConfigurations,
	} {
		if wrong := check(t); wrong != nil {
			t.Fatalf("%s: noticed without the mutant: %v", name, wrong)
		}

		disable := mutants.Enable(t, name)
		if check(t) == nil {
			t.Errorf("%s: not noticed", name)
		}
		disable()
	}
}

// TestScriptsNeedTheirRules checks that each script ends differently without the rule it
// illustrates.
func TestScriptsNeedTheirRules(t *testing.T) {
	for _, m := range []struct {
		script string
		names  []string
	}{
		{"elect", []string{"group.ServeEarly"}},
		{"elect-after-sync", []string{"group.AsksBeforeSync"}},
		{"promise-quiet", []string{"group.ForgetsPromises"}},
		{"hand-over-late", []string{"group.WaiverWithoutNumber"}},
		{"hand-over-lost", []string{"group.LateAcksCount"}},
		{"hand-over-lost", []string{"group.LeaseSurvivesTransfer"}},
		{"hand-over-lost", []string{"group.DropIsIgnored"}},
		{"snapshot", []string{"group.SnapshotWithoutFence"}},
		{"moment", []string{"group.NoHold"}},
		{"moment-void", []string{"group.ExpiredHoldCounts"}},
		{"moment-void", []string{"group.SecondMark"}},
		{"moment-void", []string{"group.EndlessHold"}},
		{"moment-stale", []string{"group.LiftWithoutPromises"}},
		{"voters-older-ring", []string{"group.StaleTarget", "group.ConfWithoutEpoch"}},
	} {
		text, err := os.ReadFile("testdata/" + m.script + ".txt")
		noErr(t, err)

		disable := mutants.Enable(t, m.names...)
		if play(t, string(text)) == string(text) {
			t.Errorf("%s: the same with %v", m.script, m.names)
		}
		disable()
	}
}
