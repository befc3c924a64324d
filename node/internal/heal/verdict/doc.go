// Package verdict decides what a node does with its data directory: serve, wait, rebuild it, join
// as a new node, or refuse to run. It only computes.
package verdict
