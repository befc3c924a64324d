package actortest

import (
	"bytes"
	"iter"

	"github.com/google/btree"

	"github.com/ringfence/ringfence/store/shard"
)

// state holds a shard's keys in order, so that a listing costs as little as on a node.
type state struct{ tree *btree.BTreeG[pair] }

type pair struct {
	key   string
	value []byte
}

func newState() state {
	return state{btree.NewG(16, func(a, b pair) bool { return a.key < b.key })}
}

// snapshot returns a copy that later writes leave alone.
func (s state) snapshot() state { return state{s.tree.Clone()} }

func (s state) get(key []byte) ([]byte, bool) {
	p, ok := s.tree.Get(pair{key: string(key)})
	return p.value, ok
}

func (s state) apply(w shard.Write) {
	switch {
	case w.IsRange():
		for key := range s.snapshot().between(w.Key, w.End, false) {
			s.tree.Delete(pair{key: key})
		}
	case w.Delete:
		s.tree.Delete(pair{key: string(w.Key)})
	default:
		s.tree.ReplaceOrInsert(pair{string(w.Key), bytes.Clone(w.Value)})
	}
}

// all yields all keys with their values.
func (s state) all() iter.Seq2[string, []byte] { return s.between(nil, nil, false) }

// between yields the keys in [start, end) with their values. A nil end is no bound.
func (s state) between(start, end []byte, reverse bool) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		first, last := pair{key: string(start)}, pair{key: string(end)}
		visit := func(p pair) bool {
			if end != nil && p.key >= last.key {
				return reverse
			}
			return p.key >= first.key && yield(p.key, p.value)
		}

		switch {
		case !reverse:
			s.tree.AscendGreaterOrEqual(first, visit)
		case end == nil:
			s.tree.Descend(visit)
		default:
			s.tree.DescendLessOrEqual(last, visit)
		}
	}
}
