package js

import (
	"slices"
	"testing"
)

func TestSendingFuncsExist(t *testing.T) {
	for _, name := range sendingFuncs {
		has := func(funcs map[string]stepFunc) bool { return funcs[name] != nil }
		if !slices.ContainsFunc(stepFuncs(), has) {
			t.Errorf("no function has the name %s", name)
		}
	}
}
