package store

import (
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/ringfence/ringfence/ring"
)

// readBench is a database whose tables are all in the last level, as on a node that has run for a
// while. It has this many incompressible values of 1 KiB, under the even numbers.
func readBench(b *testing.B, values int) *StateReader {
	b.Helper()
	e, err := Open(b.TempDir()+"/data", Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = e.Close() })
	batch, value, junk := e.NewBatch(), make([]byte, 1<<10), rand.NewChaCha8([32]byte{})
	defer batch.Close()
	for i := range values {
		_, _ = junk.Read(value)
		batch.set(append(appendDataPrefix(nil, benchGroup, 0), benchKey(2*i)...), value)
		if batch.Len() > 1<<20 || i == values-1 {
			if err := batch.Commit(false); err != nil {
				b.Fatal(err)
			}
		}
	}
	if err := dbOf(e).Compact(b.Context(), []byte{0}, []byte{0xff}, false); err != nil {
		b.Fatal(err)
	}
	return e.StateReader(benchGroup)
}

const benchGroup = ring.GroupID(1)

func benchKey(i int) []byte { return binary.BigEndian.AppendUint32([]byte("object/"), uint32(i)) }

// BenchmarkGet measures one read of an object's storage, for the places where the value may be.
func BenchmarkGet(b *testing.B) {
	const values = 100_000 // more than the block cache can hold
	r := readBench(b, values)
	written := r.e.NewBatch()
	defer written.Close()
	for i := range 1000 {
		written.set(append(appendDataPrefix(nil, benchGroup, 0), benchKey(2*i)...),
			make([]byte, 100))
	}
	if err := written.Commit(false); err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct {
		name string
		key  func(i int) int
		want bool
	}{
		{"written-lately", func(i int) int { return 2 * (i % 1000) }, true},
		{"read-often", func(i int) int { return 2 * (values/2 + i*7%10_000) }, true},
		{"read-seldom", func(i int) int { return 2 * (1000 + i*7919%(values-1000)) }, true},
		{"absent", func(i int) int { return 2*(i*7919%values) + 1 }, false},
	} {
		b.Run(c.name, func(b *testing.B) {
			for i := range 10_000 { // fills the cache
				if _, _, err := r.Get(benchKey(c.key(i))); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, ok, err := r.Get(benchKey(c.key(i))); ok != c.want || err != nil {
					b.Fatal(ok, err)
				}
			}
		})
	}
}
