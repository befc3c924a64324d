//go:build mutant

package tenure

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/host/internal/load"
)

func TestQueueRulesSeeMutants(t *testing.T) {
	m := &load.Mutant
	for rule, flag := range map[string]*bool{
		"shedding ends soon after an overload":                     &m.NeverCalm,
		"quick calls are served behind many slow ones":             &m.TrustsEstimates,
		"a method that was slow gets a new start":                  &m.NeverStale,
		"a call behind an endless event hears that it did not run": &m.WaitsToTheEnd,
		"calls pass a backlog of messages":                         &m.OneQueue,
	} {
		*flag = true
		if queueRules[rule](newDesk(false)) == nil {
			t.Errorf("%s: holds with its mutant", rule)
		}
		*flag = false
	}
	for name, flag := range map[string]*bool{"exponential": &m.NeverWary,
		"waits, then works": &m.IgnoresBegun} {
		*flag = true
		if text, err := checkGoodput(name, 3, time.Second/5); err == nil {
			t.Errorf("with its mutant: %s", text)
		}
		*flag = false
	}
}
