package crypto

import (
	"encoding"
	"hash"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// InterruptiblePBKDF2 returns the function "pbkdf2" for one VM. It calls check in each round, and
// panics with its error, because package pbkdf2 has no other way to stop. The VM recovers.
func InterruptiblePBKDF2(check func() error) engine.Func {
	return func(a engine.Args) (any, error) { return deriveCheckedPBKDF2(a, check) }
}

// savableHash is a hash whose state HMAC can save, which halves the work of a round.
type savableHash interface {
	hash.Hash
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
}

type checkedHash struct {
	savableHash
	check func() error
}

func (h *checkedHash) Sum(b []byte) []byte {
	if err := h.check(); err != nil {
		panic(err)
	}
	return h.savableHash.Sum(b)
}
