// Package outage makes the network of one process fail, for demonstrations and tests. A node
// without a Switch uses its sockets directly.
//
// Not for applications.
package outage
