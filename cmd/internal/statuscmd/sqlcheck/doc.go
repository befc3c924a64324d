// Package sqlcheck runs SQLite's integrity check on all SQL databases of a cluster, for
// `verify --sql`.
//
// It downloads each database and checks it in this process. So no object wakes, the limits of a
// node's queries do not apply, and the check takes neither memory nor CPU time from the nodes.
package sqlcheck
