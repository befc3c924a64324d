// Package control keeps the ring of a cluster, and its members.
//
// The node that leads the system shard runs the sequencer. It commits one ring after the other: a
// new one when a member asks to be admitted or to leave, dies, moves, or when a replica must go
// elsewhere. Members report to it what they know. Every node fetches newer rings, follows them, and
// runs the replicas that they place on it.
//
// Not for applications.
package control
