// Package catchup decides how a leader makes sure that the receiver of a snapshot catches up.
//
// The receiver needs all entries after its snapshot. If one is truncated, it needs a new snapshot,
// and under load that never ends. So the leader keeps them, within a [Budget] that follows its free
// disk space. Beyond that, a [Brake] ties the shard's writers to the progress of the [Receiver].
//
// The package is pure.
package catchup
