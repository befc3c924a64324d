// Package purge brings the deletions of the Cache API to all nodes and gateways. Like the caches,
// it keeps everything in memory, and needs no majority.
//
// A node pushes its deletions to each member apart, so one that is down delays no other. Nobody can
// dial a gateway, so it polls one node, which also pushes for it. A node polls too, less often, for
// the deletions of a member that stopped before it had reached everyone. A process without a cache
// does not poll.
//
// A deletion travels with its age, and spares what was put later. So it may arrive late or twice,
// and clocks need not agree.
package purge
