// Package moment decides about one try of a backup's writer to take a moment: whom to mark, when to
// lift, whether the moment counts, and how long to wait if it does not. It has no clock and does no
// I/O. node/README.md, "Restore points", has the protocol. Not for applications.
//
// The writer looks, and then:
//
//	nodes, _, ok := moment.Owners(shards, looks) // no try unless ok
//	try := moment.New(shards, nodes, holdLimit)
//	// Send Mark to these nodes. Pass each answer or failure to try.Marked, until that returns
//	// true. If holdLimit passes first, call try.GiveUp.
//	// Send Lift to the same nodes. Pass each answer to try.Lifted.
//	positions, counts := try.Positions()
//	// Begin no new try for try.Pause().
package moment
