// Package progress counts the moves of a rebalancing, and estimates the time that is left. It is
// pure.
package progress
