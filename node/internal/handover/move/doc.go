// Package move decides when a shard goes to another node: when its owner pauses it, hands it over,
// resumes it, or cancels what still runs.
//
// A Move is the hand-over of one shard. It is pure: the caller says what time it is and what it
// sees (Facts), and does what Step returns (Action). Every planned move uses it: a node stops or
// leaves, a shard goes back to the node that the ring prefers, the ring changes. The protocol:
//
//  1. The owner serves the shard until no long event is left. An event is long if it has run
//     for more than Long.
//  2. It pauses the shard: new events wait in their mailboxes. Calls that a running event waits for
//     are let in.
//  3. If the shard is quiet within Pause, the owner hands it over. The calls in its mailboxes go to
//     the next owner.
//  4. If not, the shard goes on as before, and the owner tries again after Rest.
//  5. A node that stops has one limit for all its shards. There it cancels what still runs. If long
//     events follow one another, rule 1 would never pause the shard. So in the second half of the
//     time only an event that ran before counts as long, and the pause lasts until the limit. An
//     event that is shorter than that half is then never cancelled, but callers wait longer.
//  6. A sick node cancels events only if calls keep failing there: see Flee.
//  7. Any other move cancels nothing. Instead Long, Pause and Rest grow: see UpTo. It is dropped
//     after Patience, but see Insist.
//  8. Work that outlasts its event counts as an event, but only for a Grace.
//  9. A move for balance cuts no young work. If long work keeps beginning, it pauses the calls that
//     begin it, and serves the others: see Spare.
//  10. A node that stops or leaves pauses those calls from the start: see Depart.
//
// To drive a Move, call Step at once, again at the time that it returned, and whenever Facts change
// in between:
//
//	m := move.Begin(now) // or Stop(now, limit)
//	for {
//		do, again := m.Step(now, facts)
//		switch do {
//		case move.Drain:    // tenure.DrainSoon(m.Calls())
//		case move.DrainNow: // tenure.Drain
//		case move.Resume:   // tenure.Resume
//		case move.Pass:     // give the token to the other node; the move is over
//		case move.Cancel:   // end what still runs, then as Pass
//		case move.Drop:     // tenure.Resume; the move is over, the shard stays
//		}
//		// wait for news of the tenure, or until again
//	}
//
// Facts.Paused and Facts.Quiet are tenure.Tenure's Draining and Quiet.
//
// Rule 2 must admit awaited calls. Otherwise an event that calls an object of a paused shard waits
// for the pause to end, while the pause waits for the event, until both time out.
//
// Not for applications.
package move
