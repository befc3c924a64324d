// Package health is the one list of what can be wrong with a cluster. The commands doctor and
// status, the console and the metrics all gather [Facts] and pass them to [Diagnose], so none of
// them knows more than another. The package is pure.
//
// A node that gives no checkup leaves facts empty. A check must take an empty fact for good news.
//
// Not for applications.
package health
