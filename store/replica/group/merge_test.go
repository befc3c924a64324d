package group

import (
	"maps"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/ringfence/ringfence/store/shard"
)

// effect applies an entry built from the batches, and returns the resulting state and the number of
// writes in the entry.
func effect(t *testing.T, batches []batch, merge bool) (map[string]string, int) {
	t.Helper()
	writes, _, err := shard.DecodeWrites(appendWrites(nil, batches, merge), nil, math.MaxInt)
	if err != nil {
		t.Fatal(err)
	}

	state := map[string]string{"a": "old", "b": "old", "c": "old"}
	for _, w := range writes {
		maps.DeleteFunc(state, func(key, _ string) bool { return w.Removes([]byte(key)) })
		if !w.Delete {
			state[string(w.Key)] = string(w.Value)
		}
	}
	return state, len(writes)
}

func TestMergedEntryHasTheSameEffect(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		batches := make([]batch, 1+random.IntN(4))
		for i := range batches {
			for j := range random.IntN(4) {
				w := shard.Write{Key: []byte{'a' + byte(random.IntN(3))}}
				switch random.IntN(4) {
				case 0:
					w.Delete = true
				case 1:
					w.Delete = true
					w.End = []byte{w.Key[0] + byte(random.IntN(3))}
				default:
					w.Value = []byte{byte(i), byte(j)}
				}
				batches[i].writes = append(batches[i].writes, w)
			}
		}

		got, _ := effect(t, batches, true)
		want, _ := effect(t, batches, false)
		if !maps.Equal(got, want) {
			t.Fatalf("the batches %v give %q when merged, want %q", batches, got, want)
		}
	}
}

func TestEntryOfABusyObjectHasEachKeyOnce(t *testing.T) {
	batches := make([]batch, 100)
	for i := range batches {
		value := []byte{byte(i)}
		batches[i].writes = []shard.Write{
			{Key: []byte("a"), Value: value},
			{Key: []byte("b"), Value: value},
		}
	}

	if _, n := effect(t, batches, true); n != 2 {
		t.Errorf("the entry has %d writes, want 2", n)
	}
}

func TestWritesAreNotMergedAcrossEntries(t *testing.T) {
	c := servingCluster(t)
	g := c.g[1]
	g.cfg.MergeWrites = true
	g.cfg.Limits.Entry = 1
	for _, value := range []string{"first", "second"} {
		err := g.Commit(g.lead.token, []shard.Write{{Key: []byte("k"), Value: []byte(value)}})
		if err != nil {
			t.Fatal(err)
		}
	}

	g.proposeEntry()
	g.cfg.Limits.InFlight = 0 // the second batch is never proposed
	c.pump()

	if got := c.kv[1]["k"]; got != "first" {
		t.Errorf("the key is %q after the first entry, want first", got)
	}
}
