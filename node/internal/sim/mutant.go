package sim

// weakness is a set of mistakes that a driver could make. Tests check that the simulation finds
// each of them.
type weakness uint32

const (
	ackBeforeSync weakness = 1 << iota // responses leave before the fsync
	wipedRejoins                       // an empty disk comes back under the old replica's ID
	fenceApart                         // the fence is stored in a batch of its own
	// a storage handle uses the node's current lease, not its own
	currentLease
	idReused    // a removed replica may come back: no tombstone is left
	noTombstone // tombstones are ignored
	noWatermark // a log that lost its end goes unnoticed
	// the record of an idempotent call is in another batch than its writes
	dedupApart
	snapshotNoDedup // snapshots carry no records of idempotent calls
	// an alarm is removed in an earlier batch than its handler's writes
	alarmFirst
	// a copy of a directory does not check whether the original runs
	cloneRuns
	// an owner that applies tasks early reads only what is stored
	earlyUnread
	// the commit index is written only with a new term or vote, not with entries
	commitApart
	numberedAtSend // a message gets its number when the code sends it
	receiptApart   // a receipt is in a later batch than the method's writes
	receiptNotHeld // an answer from a receipt does not pass the output gate
	scheduleApart  // a schedule is removed in a later batch than its method's writes
	lazyExpiry     // only the scheduler's event looks whether an object has expired
	expiryInMemory // the activation of an expired object is kept
	bundleGoesOn   // the messages of a bundle run behind one that has failed
	sendsProposals // frames carry the proposals that Raft forwards
	oneLane        // all messages of a link wait in one line
	rebuildsAlone  // a damaged node takes all other replicas to be sound
	rebuildsAtOnce // all damage counts as lasting
	entryStays     // leave and remove keep the entry of a replaced node
	listUnread     // a new sequencer does not read the list of replaced nodes
	answersBehind  // a voter says "replaced" although it has not applied its whole log
)

func (m weakness) has(x weakness) bool { return m&x != 0 }
