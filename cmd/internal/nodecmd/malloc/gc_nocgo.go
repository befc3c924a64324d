//go:build !cgo

package malloc

// GCPercent is a node's GOGC if the environment does not set it. Without cgo, the database's cache
// and memtables, some 130 MB, are on Go's heap. So with 100 the collector runs as rarely as it does
// with cgo and 400. Here 400 would let a node grow to 1.5 GB.
const GCPercent = 100
