// Package plan decides what a rewind writes. It has no clock, lock or I/O.
package plan
