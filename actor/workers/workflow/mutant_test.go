//go:build mutant && slow

package workflow_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

// Each test runs in a process of its own, where it must fail.
func TestRulesOfWorkflowsSeeMutants(t *testing.T) {
	for _, test := range []string{"TestCodeWaitsUntilItsRecordsAreDurable",
		"TestFormerOwnerStartsNothing"} {
		mutants.CheckFails(t, test, "workflow.OrdersEarly")
	}
	mutants.CheckFails(t, "TestFormerOwnersStepCallsNobody", "js.LeavesWithoutLease")
}
