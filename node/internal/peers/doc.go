// Package peers connects a node with the other nodes of its cluster.
//
// [Peers] has one link to each node for Raft's frames, one for copies of the urgent ones, and one
// for snapshots. Requests use separate connections. [Refusals] counts what other nodes sent and
// this node did not accept.
//
// Not for applications.
package peers
