package parts

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// state is a shard.Reader that does not scan in reverse.
type state map[string]string

func (s state) Get(key []byte) ([]byte, bool, error) {
	v, ok := s[string(key)]
	return []byte(v), ok, nil
}

func (s state) Scan(start, end []byte, _ bool, fn func(key, value []byte) bool) error {
	for _, k := range slices.Sorted(maps.Keys(s)) {
		if k >= string(start) && (end == nil || k < string(end)) && !fn([]byte(k), []byte(s[k])) {
			break
		}
	}
	return nil
}

func (s state) apply(ws []shard.Write) {
	for _, w := range ws {
		maps.DeleteFunc(s, func(k, _ string) bool { return w.Removes([]byte(k)) })
		if !w.Delete {
			s[string(w.Key)] = string(w.Value)
		}
	}
}

var stage = Stage{actor.ID{Class: "C", Key: "k"}, 7}

const keysInSpace = 12

var nested = actor.ID{Class: "C", Key: shard.NestedKey("k", "f")}

// spaces are the prefixes of the keys and pages of the object and of an activation nested in it.
var spaces = [][]byte{shard.ObjectPrefix("C", "k"), shard.ObjectPrefix("C", nested.Key),
	shard.PagePrefix("C", "k"), shard.PagePrefix("C", nested.Key)}

func key(space byte, n int) []byte { return append(slices.Clip(spaces[space]), byte(n)) }

// wantSame compares some keys from a random one on.
func wantSame(t *testing.T, rnd *rand.Rand, stored, want state) {
	t.Helper()
	v, err := View(stored)
	if err != nil {
		t.Fatal(err)
	}

	for range 20 {
		space, most := byte(rnd.IntN(len(spaces))), 1+rnd.IntN(keysInSpace)
		start, end := key(space, rnd.IntN(keysInSpace)), key(space, rnd.IntN(2*keysInSpace))
		if rnd.IntN(8) == 0 {
			_, records := shard.NestedRanges("C", "k")
			start, end = records.Start, records.End
		}
		read := func(r shard.Reader) (all []string) {
			value, ok, errGet := r.Get(start)
			errScan := r.Scan(start, end, false, func(k, v []byte) bool {
				all = append(all, string(k)+string(v))
				return len(all) < most
			})
			return append(all, fmt.Sprint(string(value), ok, errGet, errScan))
		}
		if got, want := read(v), read(want); !slices.Equal(got, want) {
			t.Fatalf("from %q to %q: got %q, want %q", start, end, got, want)
		}
	}
}

func TestViewIsWholeAfterEachBatch(t *testing.T) {
	for seed := range uint64(30) {
		rnd, stored := rand.New(rand.NewPCG(seed, 0)), state{}
		var ws []shard.Write
		for i := range len(spaces) * keysInSpace {
			k := key(byte(i/keysInSpace), i%keysInSpace)
			if rnd.IntN(2) == 0 {
				stored[string(k)] = "old"
			}
			if op := rnd.IntN(3); op < 2 {
				ws = append(ws, shard.Write{Key: k, Value: []byte("new"), Delete: op == 0})
			}
		}
		before, after := maps.Clone(stored), maps.Clone(stored)
		after.apply(ws)

		for part := range slices.Chunk(ws, 1+rnd.IntN(5)) {
			stored.apply(stage.Store(part))
			wantSame(t, rnd, stored, before)
		}
		stored.apply(stage.CommitBy(nested))
		if v, _ := View(stored); CheckMessages(v, stage.Object) != nil {
			t.Error("nested pages count as messages")
		}
		for ws, _ := stage.Read(stored, nil); ws != nil; ws, _ = stage.Read(stored, After(ws)) {
			wantSame(t, rnd, stored, after)
			batch, _ := stage.Fold(ws, post.Origin{})
			stored.apply(batch)
		}

		stored.apply(stage.Finish())
		if !maps.Equal(stored, after) {
			t.Fatalf("seed %d: got %q, want %q", seed, stored, after)
		}
	}
}

func TestMessagesGetTheOriginOfTheirFold(t *testing.T) {
	m := post.Message{Origin: post.Origin{Shard: 1}, To: stage.Object, Method: "Do", Cause: 5}
	stored := state{}
	stored.apply(stage.Store([]shard.Write{
		{Key: MessageKey(stage.Object, 3), Value: m.Writes(stage.Object, 0)[0].Value}}))
	stored.apply(stage.Commit())

	var found []post.Message
	list := func(r shard.Reader) error {
		return post.Each(r, stage.Object, post.Number{}, func(w *post.Waiting) bool {
			found = append(found, w.Message)
			return true
		})
	}
	if v, _ := View(stored); !errors.Is(CheckMessages(v, stage.Object), ErrFolding) {
		t.Error("an export would lack the message")
	}

	ws, _ := stage.Read(stored, nil)
	batch, err := stage.Fold(ws, post.Origin{Shard: 2})
	stored.apply(batch)
	err = errors.Join(err, list(stored))
	if err != nil || len(found) != 1 || found[0].Origin.Shard != 2 || found[0].Cause != 5 {
		t.Errorf("got %+v, %v", found, err)
	}
}
