// Package bootstrap forms a cluster, or finds the one that a new node belongs to.
//
// Package founding makes the decisions. [Bootstrap] drives it, stores the promise, and sends the
// requests between the founders.
//
// Not for applications.
package bootstrap
