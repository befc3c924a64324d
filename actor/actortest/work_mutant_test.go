//go:build mutant

package actortest_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestRulesOfWorkSeeMutants(t *testing.T) {
	for _, m := range []struct {
		name, rule string
		mutants    []string
	}{
		{"numbered when sent", "numbers", []string{"host.NumberedAtSend", "post.KeepsNumber"}},
		{"records in a batch of their own", "once", []string{"host.RecordsApart"}},
		{"a receipt is not held", "receipts", []string{"host.ReceiptNotHeld"}},
		{"only the scheduler checks the expiry", "expiry", []string{"host.LazyExpiry"}},
		{"the expiry removes idempotency keys", "expiry", []string{"host.ForgetsKeys"}},
	} {
		disable := mutants.Enable(t, m.mutants...)
		err := workRules[m.rule](t)
		disable()
		if err == nil {
			t.Errorf("%s: not noticed", m.name)
		}
		t.Logf("%s: %v", m.name, err)
	}
}
