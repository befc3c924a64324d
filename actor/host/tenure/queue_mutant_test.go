//go:build mutant

package tenure

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestQueueRulesSeeMutants(t *testing.T) {
	for rule, mutant := range map[string]string{
		"shedding ends soon after an overload":                     "load.NeverCalm",
		"quick calls are served behind many slow ones":             "load.TrustsEstimates",
		"a method that was slow gets a new start":                  "load.NeverStale",
		"a call behind an endless event hears that it did not run": "load.WaitsToTheEnd",
		"calls pass a backlog of messages":                         "load.OneQueue",
	} {
		disable := mutants.Enable(t, mutant)
		if queueRules[rule](newDesk(false)) == nil {
			t.Errorf("%s: holds with its mutant", rule)
		}
		disable()
	}
	for name, mutant := range map[string]string{"exponential": "load.NeverWary",
		"waits, then works": "load.IgnoresBegun"} {
		disable := mutants.Enable(t, mutant)
		if text, err := checkGoodput(name, 3, time.Second/5); err == nil {
			t.Errorf("with its mutant: %s", text)
		}
		disable()
	}
}
