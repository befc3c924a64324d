//go:build mutant && slow

package flow_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

// Each test runs in a process of its own, where it must fail.
func TestRulesOfFlowsSeeMutants(t *testing.T) {
	for mutant, test := range map[string]string{
		"flow.FailsLargeReply":     "TestLargeReplyIsNoRefusal",
		"flow.RetriesBadResult":    "TestResultThatCannotBeEncodedEndsTheStep",
		"journal.IgnoresJSON":      "TestSignalInJSON",
		"journal.TakesAnyEvent":    "TestEventThatDoesNotFitIsSetAside",
		"journal.DropsLaterEvents": "TestEventThatDoesNotFitIsSetAside",
		"flow.OpensTwins":          "TestTriesAreGuardedAsStartAndSignal",
		"flow.IgnoresRenaming":     "TestRenamedFieldStopsTheRun",
		"journal.SharesLimit":      "TestLimitOfStepsLeavesAWayOut",
		"flow.RaisesAtActivation":  "TestRollbackFreesARunThatNewerCodeOnlyLookedAt",
		"flow.RaisesAtLook":        "TestRollbackFreesARunThatNewerCodeOnlyLookedAt",
		"flow.KeepsVersion":        "TestStepOfNewerCodeKeepsOlderCodeAway",
		"flow.StepsInPanic":        "TestPanicBeginsNoDeferredStep",
		"flow.NeverInterrupts":     "TestCancelInterruptsAnAttemptThatAllowsIt",
		"flow.IgnoresLimit":        "TestWaitForAPlaceCostsNoTryAndNoTime",
		"flow.NeverLingers":        "TestLongRunWaitsWithinItsPass",
		"journal.RestartsTwice":    "TestResentRestartActsOnce",
		"journal.KeepsCompensated": "TestRestartKeepsNoCompensatedResult",
		"flow.KeepsKeys":           "TestRestartChangesKeysOnlyAfterACompensation",
		"host.AwaitsWithoutLease":  "TestFormerOwnerBeginsNoAttempt",
		"journal.TrustsClock":      "TestOnlyAnImpossibleBackOffIsPulledIn",
	} {
		mutants.CheckFails(t, test, mutant)
	}
}
