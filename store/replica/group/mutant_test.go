//go:build mutant

package group

import (
	"os"
	"testing"
)

// TestScriptedMutants: the simulation rarely meets these cases, so these tests must catch the
// mutants.
func TestScriptedMutants(t *testing.T) {
	defer ForgetMutants()
	for name, m := range map[string]struct {
		flag  *bool
		wrong func(*testing.T) []string
	}{
		"promises as a candidate": {&Mutant.PromiseAsCandidate,
			promisesOfOthers},
		"promises without term": {&Mutant.PromiseWithoutTerm,
			promisesOfOthers},
		"votes in the present term": {&Mutant.VoteInPresentTerm,
			votesInPresentTerm},
		"a promise overtakes a change":   {&Mutant.OvertakingProvesConf, overtakenChanges},
		"a promise overtakes a commit":   {&Mutant.StoredConfNotHeld, earlyPromises},
		"a change commits later":         {&Mutant.ConfCommitsLater, lateChanges},
		"a sick leader stays":            {&Mutant.SickKeepsLead, checkRetreats},
		"a sick replica never campaigns": {&Mutant.SickNeverCampaigns, checkSickElections},
		"a refused candidate is silent":  {&Mutant.RefusedIsSilent, leaderlessSwaps},
		"lease not lowered on a configuration's change": {&Mutant.LeaseNotLowered,
			leasesOfConfigurations},
	} {
		if wrong := m.wrong(t); wrong != nil {
			t.Fatalf("%s: noticed without the mutant: %v", name, wrong)
		}
		*m.flag = true
		if m.wrong(t) == nil {
			t.Errorf("%s: not noticed", name)
		}
		*m.flag = false
	}
}

// TestScriptsNeedTheirRules: without the rule that it explains, a script ends differently.
func TestScriptsNeedTheirRules(t *testing.T) {
	defer ForgetMutants()
	for _, m := range []struct {
		script string
		rules  []*bool
	}{
		{"elect", []*bool{&Mutant.ServeEarly}},
		{"elect-after-sync", []*bool{&Mutant.AsksBeforeSync}},
		{"promise-quiet", []*bool{&Mutant.ForgetsPromises}},
		{"hand-over-late", []*bool{&Mutant.WaiverWithoutNumber}},
		{"hand-over-lost", []*bool{&Mutant.LateAcksCount}},
		{"hand-over-lost", []*bool{&Mutant.LeaseSurvivesTransfer}},
		{"hand-over-lost", []*bool{&Mutant.DropIsIgnored}},
		{"snapshot", []*bool{&Mutant.SnapshotWithoutFence}},
		{"moment", []*bool{&Mutant.NoHold}},
		{"moment-void", []*bool{&Mutant.ExpiredHoldCounts}},
		{"moment-void", []*bool{&Mutant.SecondMark}},
		{"moment-void", []*bool{&Mutant.EndlessHold}},
		{"moment-stale", []*bool{&Mutant.LiftWithoutPromises}},
		{"voters-older-ring", []*bool{&Mutant.StaleTarget, &Mutant.ConfWithoutEpoch}},
	} {
		text, err := os.ReadFile("testdata/" + m.script + ".txt")
		noErr(t, err)
		for _, r := range m.rules {
			*r = true
		}
		if play(t, string(text)) == string(text) {
			t.Errorf("%s: the same without the rule", m.script)
		}
		for _, r := range m.rules {
			*r = false
		}
	}
}
