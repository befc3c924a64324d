//go:build mutant && slow

package flow_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/flow/internal/journal"
)

const mutantVariable = "RINGFENCE_TEST_FLOW_MUTANT"

func init() { journal.Mutant = os.Getenv(mutantVariable) }

// Each test runs in a process of its own, where it must fail.
func TestRulesOfFlowsSeeMutants(t *testing.T) {
	for mutant, test := range map[string]string{
		"fails-large-reply":    "TestLargeReplyIsNoRefusal",
		"retries-bad-result":   "TestResultThatCannotBeEncodedEndsTheStep",
		"ignores-json":         "TestSignalInJSON",
		"takes-any-event":      "TestEventThatDoesNotFitIsSetAside",
		"drops-later-events":   "TestEventThatDoesNotFitIsSetAside",
		"opens-twins":          "TestTriesAreGuardedAsStartAndSignal",
		"ignores-renaming":     "TestRenamedFieldStopsTheRun",
		"shares-limit":         "TestLimitOfStepsLeavesAWayOut",
		"raises-at-activation": "TestRollbackFreesARunThatNewerCodeOnlyLookedAt",
		"raises-at-look":       "TestRollbackFreesARunThatNewerCodeOnlyLookedAt",
		"keeps-version":        "TestStepOfNewerCodeKeepsOlderCodeAway",
		"steps-in-panic":       "TestPanicBeginsNoDeferredStep",
		"never-interrupts":     "TestCancelInterruptsAnAttemptThatAllowsIt",
		"ignores-limit":        "TestWaitForAPlaceCostsNoTryAndNoTime",
		"never-lingers":        "TestLongRunWaitsWithinItsPass",
		"restarts-twice":       "TestResentRestartActsOnce",
		"keeps-compensated":    "TestRestartKeepsNoCompensatedResult",
		"keeps-keys":           "TestRestartChangesKeysOnlyAfterACompensation",
		"trusts-clock":         "TestOnlyAnImpossibleBackOffIsPulledIn",
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+test+"$")
		cmd.Env = append(os.Environ(), mutantVariable+"="+mutant)
		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), "--- FAIL: "+test) {
			t.Errorf("%s does not notice the mutant %s:\n%s", test, mutant, out)
		}
	}
}
