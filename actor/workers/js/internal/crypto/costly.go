package crypto

import (
	"math/big"

	"golang.org/x/crypto/scrypt"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Neither scrypt nor a test for a prime can be interrupted. These limits keep each to about a
// second.
const (
	maxScryptCost = 1 << 20 // N × r × p, as on Cloudflare
	maxPrimeBits  = 4096
)

// CostlyFuncs returns the functions that charge their time and memory to a VM.
func CostlyFuncs(vm func() *engine.VM) map[string]engine.Func {
	return map[string]engine.Func{
		"scrypt": func(a engine.Args) (any, error) { return deriveScrypt(vm(), a) },
		"isPrime": func(a engine.Args) (any, error) {
			n := new(big.Int).SetBytes(a.Bytes(0))
			if n.BitLen() > maxPrimeBits {
				return nil, unsupported("A prime of more than %d bits", maxPrimeBits)
			}
			vm().Measure()
			return n.ProbablyPrime(20), nil
		},
	}
}

func deriveScrypt(vm *engine.VM, a engine.Args) (any, error) {
	salt := a.Bytes(1)
	n := a.Int(2)
	r := a.Int(3)
	p := a.Int(4)
	size := a.Int(5)
	switch {
	case min(n, r, p) < 1 || float64(n)*float64(r)*float64(p) > maxScryptCost:
		return nil, engine.Throw("RangeError", "Scrypt failed: cost exceeds maximum (%d).",
			maxScryptCost)
	// Each of 4rp blocks hashes the salt, and each 32 bytes of the result hash all those blocks.
	case size < 0 || size > maxBytes || 4*r*p*(len(salt)+size) > 256<<20:
		return nil, engine.Throw("RangeError", "Scrypt failed: the salt or the key is too long.")
	}
	memory := 128 * r * (n + p + 2)
	if err := vm.Reserve(memory); err != nil {
		return nil, err
	}
	defer vm.Unreserve(memory)
	vm.Measure()
	key, err := scrypt.Key(a.Bytes(0), salt, n, r, p, max(size, 1))
	if err != nil {
		return nil, engine.Throw("Error", "Scrypt failed")
	}
	return key[:size], nil
}
