// Package sweeptest fails each operation beneath a data tool in turn. Not for applications.
//
// A test gives a [Sweep] a trial, which runs the tool on the bucket and the disk of a [Fault] and
// checks the outcome: the tool must report the failure or give exactly the right result, and the
// next run must succeed. Concurrent operations have no fixed order, so any of them may fail.
//
// With -tags slow,long a sweep tries every point. A failed one prints the flag that starts there.
package sweeptest
