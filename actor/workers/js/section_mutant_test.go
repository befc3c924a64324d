//go:build mutant

package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestMutantsOfTheGates(t *testing.T) {
	mutants.CheckFails(t, "TestCodeThatAwaitedASectionContinuesFirst", "js.ContinuesLate")
	mutants.CheckFails(t, "TestACallInATransactionPassesTheOutputGate", "host.SkipsEarlierWrites")
	mutants.CheckFails(t, "TestACallThatComesBackWaitsForASection", "host.EntersSections")
	mutants.CheckFails(t, "TestAConstructorFindsTheAlarmThatWakesIt", "host.HidesAlarmEarly")
}
