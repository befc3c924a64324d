// Package malloc holds the memory settings that depend on cgo. With cgo, Pebble takes its cache and
// its memtables from C's allocator instead of Go's heap.
package malloc
