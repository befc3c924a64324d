package plan

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/store/shard"
)

func TestOnlyTheLastValueOfEachKeyIsWritten(t *testing.T) {
	for seed := range uint64(8) {
		var batches [][]shard.Write
		c := NewCopy(ann, ann, func(batch []shard.Write) error {
			batches = append(batches, batch)
			return nil
		})
		want := map[string][]byte{}
		for i, w := range randomWrites(seed, ann) {
			apply(want, &w)
			err := c.Add([]shard.Write{w})
			if err == nil && i%300 == 0 { // as Copies does
				err = c.flush()
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.End(); err != nil {
			t.Fatal(err)
		}

		for _, limit := range []int{1, 50_000, compactBytes} {
			remainders, err := compact(len(batches),
				func(i int) ([]shard.Write, error) { return batches[i], nil }, limit)
			if err != nil {
				t.Fatal(err)
			}
			got := map[string][]byte{}
			for i, r := range remainders {
				for _, w := range r.Filter(slices.Clone(batches[i])) {
					if _, twice := got[string(w.Key)]; twice || w.Delete {
						t.Fatalf("seed %d, limit %d: %q is superseded", seed, limit, w.Key)
					}
					got[string(w.Key)] = w.Value
					r.Size -= shard.WriteSize(&w)
				}
				if r.Size != 0 {
					t.Errorf("seed %d, limit %d: a size is off by %d", seed, limit, r.Size)
				}
			}
			if !maps.EqualFunc(got, want, bytes.Equal) {
				t.Errorf("seed %d, limit %d: %d keys remain, and differ from the %d of the model",
					seed, limit, len(got), len(want))
			}
		}
	}
}

func TestCompactReadsSortedBatchesAtMostTwice(t *testing.T) {
	const batches = 100
	reads := 0
	_, err := compact(batches, func(i int) ([]shard.Write, error) {
		reads++
		return []shard.Write{{Key: fmt.Appendf(nil, "%03d", i)}}, nil
	}, 1)
	if err != nil || reads > 2*batches {
		t.Errorf("%d reads of %d batches, %v", reads, batches, err)
	}
}
