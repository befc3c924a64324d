// Package scheduler decides what the run of a workflow does next. A [Run] is its records in memory,
// and a [Pass] follows one replay of its code.
//
// A step is identified by its parent, kind, name and occurrence. Results reach the code one at a
// time, in the order in which the steps have ended. So a replay takes the same turns as the first
// pass, even where steps run in parallel.
//
// The package is pure. All times are in Unix milliseconds.
package scheduler
