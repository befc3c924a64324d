// Package group is the protocol of one replica: Raft, the fence, and, while the replica leads, the
// token, the lease and the changes of voters. See [Group].
//
// The package is pure: it has no clock, lock or I/O. Package store/replica drives the groups of a
// node, and package node/sim drives them in virtual time.
//
// Not for applications.
package group
