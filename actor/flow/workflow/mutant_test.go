//go:build mutant && slow

package workflow_test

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
func TestRulesOfWorkflowsSeeMutants(t *testing.T) {
	for _, test := range []string{"TestCodeWaitsUntilItsRecordsAreDurable",
		"TestFormerOwnerStartsNothing"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+test+"$")
		cmd.Env = append(os.Environ(), mutantVariable+"=orders-early")
		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), "--- FAIL: "+test) {
			t.Errorf("%s does not notice the mutant:\n%s", test, out)
		}
	}
}
