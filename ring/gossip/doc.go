// Package gossip finds out which nodes are alive and which epoch they know, with
// hashicorp/memberlist. It decides nothing.
//
// Gossip is available but not consistent: each side of a partition has a complete view of its own.
// So a view only suggests which nodes to ask. A node's name is its NodeID. Its metadata has its
// boot ID, cluster, --listen address and newest epoch and, before it has a cluster, what cluster it
// would form. A node refuses nodes of other clusters, but not those without a cluster.
//
// A new node with a cluster name sees only members of that name. What else its own seeds lead to is
// in [Gossip.Seeds].
//
// memberlist holds its own lock during callbacks, so they only store the new view and signal a
// channel. memberlist also does not reconnect after a long partition. A loop does that: it keeps
// trying the seeds and every known address, with backoff.
//
// Not for applications.
package gossip
