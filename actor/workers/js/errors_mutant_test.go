//go:build mutant

package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestRulesOfErrorsSeeMutants(t *testing.T) {
	mutants.Enable(t, "js.ForgetsCodes")
	if isRetried(t, lostCall) {
		t.Error("ForgetsCodes: not noticed")
	}
}
