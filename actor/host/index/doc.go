// Package index decides the order of the entries of an index, which of them a query selects, and
// how the answers of several nodes become one page. It has no clock, lock, goroutine or I/O.
//
// An entry's position is by ‖ 0 ‖ key, where by comes from [EncodeBy] and key is the object's.
// Positions sort as entries do. A shard.IndexKey is shard.IndexPrefix ‖ position.
//
// Not for applications.
package index
