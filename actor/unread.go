package actor

import (
	"context"
	"hash/maphash"
	"reflect"
	"sync"

	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/seam/core"
)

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

// types returns the struct types that have read only a part of the value under key.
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

// decode is Unmarshal for the value under key. s may be nil.
func (s *Storage) decode(key string, raw []byte, into any) error {
	partial, err := codec.UnmarshalPartial(raw, into)
	if len(partial) > 0 && s != nil {
		if s.partial.Load() == nil {
			s.partial.CompareAndSwap(nil,
				&partialReads{keys: map[reflect.Type]map[uint64]struct{}{}})
		}
		s.partial.Load().add(key, partial)
	}
	return err
}

// own lets the entries report to s when they are decoded.
func (s *Storage) own(entries []Entry) []Entry {
	for i := range entries {
		e := &entries[i]
		e.from, e.key = s, e.Key
	}
	return entries
}

// keepUnread returns encoded, the encoding of value, with the fields under key that were not read.
func (s *Storage) keepUnread(ctx context.Context, key string, value any,
	encoded []byte) ([]byte, error) {
	partial := s.partial.Load().types(key)
	if len(partial) == 0 {
		return encoded, nil
	}
	stored, found, err := s.b.Get(ctx, key)
	if err != nil || !found {
		return encoded, err
	}

	b, err := codec.Rewrite(stored, encoded, value, partial)
	if err != nil {
		return nil, inEvent(CodeBadArgument, "cannot rewrite storage key %.100q without losing "+
			"stored fields that a %T lacks: %v; add the fields to the type, or Delete the key "+
			"first to drop them", key, value, err).WithCause(err)
	}
	return b, nil
}

// storage returns that of the socket's activation, or nil if the host does not tell.
func (s *Socket) storage() *Storage {
	if b, ok := s.b.(core.Holder[*Storage]); ok {
		return b.Storage()
	}
	return nil
}

// attachmentKey stands for the attachment in partialReads.
func (s *Socket) attachmentKey() string { return "\x00socket " + s.b.ID() }

// keepUnread is Storage.keepUnread for an attachment.
func (s *Socket) keepUnread(old []byte, value any, encoded []byte) ([]byte, error) {
	storage := s.storage()
	if old == nil || storage == nil || storage.partial.Load() == nil {
		return encoded, nil
	}

	b, err := codec.Rewrite(old, encoded, value, storage.partial.Load().types(s.attachmentKey()))
	if err != nil {
		return nil, inEvent(CodeBadArgument, "cannot rewrite the attachment without losing "+
			"fields that a %T lacks: %v; add the fields to the type, or set the attachment to "+
			"nil first to drop them", value, err).WithCause(err)
	}
	return b, nil
}
