package js

import (
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/crypto"
)

// randomFuncs work only within a step, as in the original.
func randomFuncs() map[string]stepFunc {
	all := map[string]stepFunc{}
	for name, f := range crypto.RandomFuncs {
		all[name] = func(s *step, a engine.Args) (any, error) {
			if name == "generateKeys" { // an RSA key can take seconds
				s.in.iso.vm.Measure()
			}
			return f(a)
		}
	}
	return all
}
