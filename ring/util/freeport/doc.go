// Package freeport finds local ports that stay free until they are bound. Local clusters and tests
// need them, because they publish a node's address before the node binds it.
//
// A port that the kernel chose (port 0) may be taken as soon as it is closed, by an outgoing
// connection or by another listener. So this package uses ports below the ephemeral range, and each
// process has its own block of them. A process reserves its block by listening on the block's first
// port until it exits.
//
// Not for applications.
package freeport
