// Package parallel runs the work that prepares a benchmark or checks its result.
package parallel
