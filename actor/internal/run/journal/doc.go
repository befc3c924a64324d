// Package journal has what a run of a flow stores, and decides what a pass may do with it.
//
// The package is pure: it has no clock, lock or I/O. All times are in milliseconds since the epoch.
// The console reads the records, so their keys and fields keep their names.
package journal
