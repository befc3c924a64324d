package private

import (
	"hash/maphash"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/codec"
)

// Reads records the reads of an activation that skipped stored fields. The zero value is ready.
type Reads struct {
	// partial is nil until a struct has had no place for a stored field.
	partial atomic.Pointer[partialReads]
}

// Decode is codec.Unmarshal for the value under key. r may be nil.
func (r *Reads) Decode(key string, raw []byte, into any) error {
	partial, err := codec.UnmarshalPartial(raw, into)
	if len(partial) > 0 && r != nil {
		if r.partial.Load() == nil {
			r.partial.CompareAndSwap(nil,
				&partialReads{keys: map[reflect.Type]map[uint64]struct{}{}})
		}
		r.partial.Load().add(key, partial)
	}
	return err
}

// AnyPartial reports whether any read has skipped a field.
func (r *Reads) AnyPartial() bool { return r.partial.Load() != nil }

// PartialTypes returns the struct types that have read only a part of the value under key.
// AnyPartial must be true.
func (r *Reads) PartialTypes(key string) []reflect.Type { return r.partial.Load().types(key) }

// partialReads remembers which struct types have had no place for a field under which keys. A write
// of such a type looks at the stored value again, and keeps those fields. Otherwise one call on the
// previous release would erase what the current one has added.
//
// It holds no values, so deletions and rollbacks need not change it.
type partialReads struct {
	mu sync.Mutex
	// keys has the hashes of the keys. A nil set stands for all keys, because forgetting one would
	// lose its fields.
	keys map[reflect.Type]map[uint64]struct{}
}

// maxPartialKeys bounds the keys that an activation remembers for one type.
const maxPartialKeys = 1024

var keySeed = maphash.MakeSeed()

func (p *partialReads) add(key string, types []reflect.Type) {
	p.mu.Lock()
	defer p.mu.Unlock()
	hash := maphash.String(keySeed, key)
	for _, t := range types {
		switch set, ok := p.keys[t]; {
		case !ok:
			p.keys[t] = map[uint64]struct{}{hash: {}}
		case len(set) > maxPartialKeys:
			p.keys[t] = nil
		case set != nil:
			set[hash] = struct{}{}
		}
	}
}

func (p *partialReads) types(key string) (types []reflect.Type) {
	p.mu.Lock()
	defer p.mu.Unlock()
	hash := maphash.String(keySeed, key)
	for t, set := range p.keys {
		if _, ok := set[hash]; ok || set == nil {
			types = append(types, t)
		}
	}
	return types
}
