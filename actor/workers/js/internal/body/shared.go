package body

import (
	"bytes"
	"hash/maphash"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// Shared holds complete bodies while clients read them. Equal ones are held once, so that many slow
// downloads of one file do not fill the budget. The zero value is ready for use.
type Shared struct {
	mu     sync.Mutex // only the budget is locked under it
	byHash map[uint64]*sharedBody
}

type sharedBody struct {
	data    []byte
	readers int
	account budget.Account
}

var seed = maphash.MakeSeed()

// Hold returns bytes that equal data, and charges them until release is called. Nobody may change
// them. The error is budget.ErrFull.
func (s *Shared) Hold(memory *budget.Budget, data []byte) (held []byte, release func(), _ error) {
	hash := maphash.Bytes(seed, data)
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.byHash[hash]
	if b == nil || !bytes.Equal(b.data, data) {
		b = &sharedBody{data: data, account: memory.Account(budget.Bodies)}
		if err := b.account.Take(len(data)); err != nil {
			return nil, nil, err
		}
		if s.byHash == nil {
			s.byHash = map[uint64]*sharedBody{}
		}
		s.byHash[hash] = b
	}
	b.readers++
	return b.data, sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if b.readers--; b.readers == 0 {
			b.account.Close()
			delete(s.byHash, hash)
		}
	}), nil
}
