package plan

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

var ann, other = actor.ID{Class: "Cart", Key: "ann"}, actor.ID{Class: "Cart", Key: "somebody else"}

func apply(state map[string][]byte, w *shard.Write) {
	switch {
	case w.IsRange():
		maps.DeleteFunc(state, func(k string, _ []byte) bool { return w.Removes([]byte(k)) })
	case w.Delete:
		delete(state, string(w.Key))
	default:
		state[string(w.Key)] = w.Value
	}
}

// randomWrites returns the same writes for every object, apart from its name.
func randomWrites(seed uint64, id actor.ID) (ws []shard.Write) {
	rng, large := rand.New(rand.NewPCG(seed, 1)), make([]byte, batchBytes+1)
	spaces := [][]byte{shard.ObjectPrefix(id.Class, id.Key), shard.PagePrefix(id.Class, id.Key),
		shard.AppendPageKey(nil, id.Class, id.Key, shard.Scratch),
	}
	a := shard.NestedKey(id.Key, "a")
	for _, key := range []string{a, shard.NestedKey(a, "b\x00"), shard.NestedKey(id.Key, "ab")} {
		spaces = append(spaces, shard.ObjectPrefix(id.Class, key), shard.PagePrefix(id.Class, key))
	}
	storage, records := shard.NestedRanges(id.Class, id.Key)
	removable := append(slices.Clone(spaces), storage.Start, records.Start,
		shard.RecordPrefix(id.Class, a))
	spaces = append(spaces, shard.MetaKey(id.Class, id.Key, shard.MetaReply))
	keys := []int{10, 3 * batchWrites}[seed%2]
	for i := range 12_000 {
		space := rng.IntN(len(spaces))
		w := shard.Write{Key: fmt.Append(bytes.Clone(spaces[space]), rng.IntN(keys))}
		switch n := rng.IntN(4000); {
		case n < 6:
			in := shard.PrefixRange(removable[rng.IntN(len(removable))])
			w = shard.Write{Key: in.Start, End: in.End, Delete: true}
		case n == 6:
			w.Value = large[:rng.IntN(2)*batchBytes/2+batchBytes/2+1]
		case n < 800:
			w.Delete = true
		default:
			w.Value = fmt.Append(nil, i)
		}
		ws = append(ws, w)
	}
	return ws
}

// TestCopyAgainstModel: the batches give the state that the writes would have given the target.
func TestCopyAgainstModel(t *testing.T) {
	for seed := range uint64(8) {
		got, want := map[string][]byte{}, map[string][]byte{}
		c := NewCopy(ann, other, func(batch []shard.Write) error {
			size, seen := 0, map[string]bool{}
			for i := range batch {
				w := &batch[i]
				if w.IsRange() && len(seen) > 0 || seen[string(w.Key)] {
					t.Fatalf("seed %d: %q comes too late, or twice", seed, w.Key)
				}
				apply(got, w)
				if !w.IsRange() {
					size, seen[string(w.Key)] = size+shard.WriteSize(w), true
				}
			}
			if len(seen) > batchWrites || len(seen) > 1 && size > batchBytes {
				t.Fatalf("seed %d: a batch has %d keys and %d bytes", seed, len(seen), size)
			}
			return nil
		})
		for ws := range slices.Chunk(randomWrites(seed, ann), 100) {
			if err := c.Add(ws); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.End(); err != nil {
			t.Fatal(err)
		}
		for _, w := range randomWrites(seed, other) {
			apply(want, &w)
		}
		if !maps.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("seed %d: the copy has %d keys and differs from the %d of the model", seed,
				len(got), len(want))
		}
	}
}

func TestCopyOfRecords(t *testing.T) {
	record := func(kind byte, value []byte) shard.Write {
		return shard.Write{Key: shard.MetaKey(ann.Class, ann.Key, kind), Value: value}
	}
	closed := func(undo string) shard.Write {
		return shard.Write{Key: shard.RewindKey(ann.Class, ann.Key),
			Value: shard.AppendRewind(nil, shard.Rewind{Undo: undo})}
	}
	end := func(to actor.ID, ws ...shard.Write) (Last, error) {
		c := NewCopy(ann, to, func(ws []shard.Write) error { return fmt.Errorf("writes %v", ws) })
		if err := c.Add(ws); err != nil {
			return Last{}, err
		}
		return c.End()
	}
	due := alarm.NewRecord(5)
	all := []shard.Write{record(shard.MetaAlarm, due.Encode()), record(shard.MetaSize, []byte{9}),
		record(shard.MetaState, shard.AppendVersion(nil, 3)), record(shard.MetaSockets, nil),
		record(shard.MetaRestored, []byte{1}), closed(""),
		{Key: shard.MetaKey(ann.Class, shard.NestedKey(ann.Key, "a"), shard.MetaSize)}}
	if last, err := end(ann, all...); err != nil || last.Version != 3 || *last.Alarm != due {
		t.Errorf("got %+v, %v", last, err)
	}
	if last, err := end(other, all...); err != nil || last != (Last{Version: 3}) {
		t.Errorf("another object gets %+v, %v", last, err)
	}
	for _, w := range []shard.Write{closed("1-2"), {Key: shard.ImportKey(ann.Class, ann.Key)}} {
		if _, err := end(ann, w); !errors.Is(err, ErrHalfWritten) {
			t.Errorf("%s: %v", shard.DescribeKey(w.Key), err)
		}
		if _, err := end(ann, w, shard.Write{Key: w.Key, Delete: true}); err != nil {
			t.Errorf("without %s: %v", shard.DescribeKey(w.Key), err)
		}
	}
	prefix := shard.ObjectPrefix(ann.Class, ann.Key)
	for _, w := range []shard.Write{record(99, nil), record(shard.MetaAlarm, nil),
		record(shard.MetaState, nil),
		{Key: shard.MetaKey(ann.Class, shard.NestedKey(ann.Key, "a"), 99)},
		{Key: append(prefix, 'a'), End: shard.PrefixEnd(prefix), Delete: true}} {
		if _, err := end(ann, w); err == nil {
			t.Errorf("%s is taken", shard.DescribeKey(w.Key))
		}
	}
}

func TestCloseKeepsTheFirstUndo(t *testing.T) {
	here, there := ring.ClusterID{1}, ring.ClusterID{2}
	for old, want := range map[shard.Rewind]string{
		{Cluster: here}:                "",
		{Cluster: there}:               "",
		{Cluster: here, Undo: "1-2"}:   "1-2",
		{Cluster: there, Undo: "1-2"}:  there.String() + "/1-2",
		{Cluster: there, Undo: "a/12"}: "a/12",
	} {
		if got, err := Close(shard.Rewind{Cluster: here}, &old); err != nil || got.Undo != want {
			t.Errorf("after %+v: %+v, %v", old, got, err)
		}
		if _, err := Close(shard.Rewind{From: "ann"}, &old); !errors.Is(err, ErrNotEmpty) {
			t.Errorf("a closed object is filled: %v", err)
		}
	}
}

func FuzzParseTicket(f *testing.F) {
	f.Add(Ticket(shard.Rewind{Token: 3, Number: 4, Moment: "5-6"}))
	f.Add("3.4.")
	f.Fuzz(func(t *testing.T, s string) {
		if rec, err := ParseTicket(s); err == nil {
			if again, err := ParseTicket(Ticket(rec)); err != nil || again != rec {
				t.Errorf("%+v comes back as %+v, %v", rec, again, err)
			}
		}
	})
}
