package replica

import (
	"hash/maphash"
	"sync/atomic"
)

// keyFilter is a Bloom filter. All four bits of a key lie in one word, so a lookup costs one access
// to memory. No bit is ever cleared. Safe from any goroutine.
type keyFilter []atomic.Uint64

var filterSeed = maphash.MakeSeed()

func hashKey(key []byte) uint64 { return maphash.Bytes(filterSeed, key) }

// filterWords returns the size of a filter for n keys. It has room for as many again; then about
// one absent key in 200 passes. More keys make it less useful, but never wrong.
func filterWords(n int) int { return 512 + n/2 }

func (f keyFilter) locate(hash uint64) (word *atomic.Uint64, bits uint64) {
	return &f[(hash>>32)*uint64(len(f))>>32],
		1<<(hash&63) | 1<<(hash>>6&63) | 1<<(hash>>12&63) | 1<<(hash>>18&63)
}

func (f keyFilter) add(hash uint64) {
	word, bits := f.locate(hash)
	word.Or(bits)
}

// lacks reports whether a key was certainly never added.
func (f keyFilter) lacks(hash uint64) bool {
	word, bits := f.locate(hash)
	return word.Load()&bits != bits
}
