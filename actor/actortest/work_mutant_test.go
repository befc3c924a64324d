//go:build mutant

package actortest_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/post"
)

func TestRulesOfWorkSeeMutants(t *testing.T) {
	for _, m := range []struct {
		name, rule string
		flags      []*bool
	}{
		{"numbered when sent", "numbers",
			[]*bool{&host.Mutant.NumberedAtSend, &post.Mutant.KeepsNumber}},
		{"records in a batch of their own", "once", []*bool{&host.Mutant.RecordsApart}},
		{"a receipt is not held", "receipts", []*bool{&host.Mutant.ReceiptNotHeld}},
		{"only the scheduler checks the expiry", "expiry", []*bool{&host.Mutant.LazyExpiry}},
		{"the expiry leaves records", "expiry", []*bool{&host.Mutant.KeepsRecords}},
	} {
		set := func(on bool) {
			for _, flag := range m.flags {
				*flag = on
			}
		}
		set(true)
		err := workRules[m.rule](t)
		set(false)
		if err == nil {
			t.Errorf("%s: not noticed", m.name)
		}
		t.Logf("%s: %v", m.name, err)
	}
}
