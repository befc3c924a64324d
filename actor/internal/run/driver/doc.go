// Package driver has what the two drivers of runs share, beyond the records of package journal:
// their schedule, their index and their traces. One driver is package flow, for Go, and the other
// is package workflow, for JavaScript.
package driver
