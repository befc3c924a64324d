package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// A blob file that is rewritten again maps its values through each earlier rewrite. And if Pebble
// cut tables at a range deletion, it would see garbage that no rewrite frees, and never stop.
func TestBlobFilesSurviveRepeatedRewritesAndComeToRest(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const n = 200
	e := openTest(t, vfs.NewMem(), "/d")
	storeLarge(t, e, n)
	random, want := rand.New(rand.NewPCG(1, 2)), map[string][]byte{}
	key := func(i int) []byte { return fmt.Appendf(nil, "k%04d", i) }
	for i := range n {
		want[string(key(i))] = makeLarge(i).Value
	}
	for round := range 8 {
		from, over := random.IntN(n), makeLarge(n+round)
		over.Key = key(random.IntN(n))
		commitLogged(t, e, 2*round+1, shard.Write{Key: key(from), End: key(from + 9), Delete: true})
		commitLogged(t, e, 2*round+2, over)
		for i := range 9 {
			delete(want, string(key(from+i)))
		}
		want[string(over.Key)] = over.Value
		reclaimAll(t, e)
		await(t, "the garbage is gone", func() bool { return e.measureBlobGarbage() == 0 })
		for i := range n {
			v, _, err := e.StateReader(1).Get(key(i))
			if err != nil || !bytes.Equal(v, want[string(key(i))]) {
				t.Fatalf("round %d, value %d: %d bytes, %v", round, i, len(v), err)
			}
		}
	}
	if m := dbOf(e).Metrics(); m.NumVirtual() > 0 {
		t.Errorf("%d tables are virtual", m.NumVirtual())
	}
}
