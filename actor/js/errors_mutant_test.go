//go:build mutant

package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/js"
)

func TestRulesOfErrorsSeeMutants(t *testing.T) {
	js.Mutant.ForgetsCodes = true
	defer func() { js.Mutant.ForgetsCodes = false }()
	if isRetried(t, lostCall) {
		t.Error("ForgetsCodes: not noticed")
	}
}
