// Package malloc tunes C's allocator. In a program that is built with cgo, Pebble takes its cache
// and its memtables from there.
package malloc
