//go:build mutant

package host

import "sync"

// Mutant switches mutants on. Only tests set it, before they make a host.
var Mutant struct {
	IgnoresVersions bool // code runs objects whose stored state is newer than the code
	NoFirstVersion  bool // an object's first write does not store the version
	// NoClassVersion: the class's record is never written, so the objects' records are never read.
	NoClassVersion bool
	ForgetsUpgrade bool // an upgrade does not store the new version
	KeepsVersion   bool // DeleteAll does not delete the object's record

	IgnoresClosed bool // only the owner that has closed an object heeds the record

	NumberedAtSend bool // Send numbers the message; set post.Mutant.KeepsNumber too
	RecordsApart   bool // a receipt, or the end of a schedule, is in a batch of its own
	ReceiptNotHeld bool // an answer from a receipt does not pass the output gate
	LazyExpiry     bool // only the scheduler's event looks whether an object has expired
	KeepsRecords   bool // the deletion of an object leaves its idempotency keys
	TrustsClock    bool // a node whose clock is far from the others expires objects
	StartOwnsAll   bool // data from before an autostart counts as written by it

	EndlessBundle bool // a bundle has no limit of time
	NeverJoins    bool // a slow message of a bundle gets a second event
	BlamesCrowd   bool // a death quarantines all objects that were on probation

	BundleGoesOn bool // a message runs although the batch of the one before it was dropped

	ForgetsHolds    bool // a new owner does not read the holds
	ShiftsNewExpiry bool // an expiry that was set under a hold moves by all the lost time
	ShiftKeepsHold  bool // the batch that shifts an object does not end its hold
}

func mutIgnoresVersions() bool { return Mutant.IgnoresVersions }
func mutNoFirstVersion() bool  { return Mutant.NoFirstVersion }
func mutNoClassVersion() bool  { return Mutant.NoClassVersion }
func mutForgetsUpgrade() bool  { return Mutant.ForgetsUpgrade }
func mutKeepsVersion() bool    { return Mutant.KeepsVersion }

func mutNumberedAtSend() bool { return Mutant.NumberedAtSend }
func mutRecordsApart() bool   { return Mutant.RecordsApart }
func mutReceiptNotHeld() bool { return Mutant.ReceiptNotHeld }
func mutLazyExpiry() bool     { return Mutant.LazyExpiry }
func mutKeepsRecords() bool   { return Mutant.KeepsRecords }

var closers sync.Map // the tenures that have closed an object

func (s *ownedShard) mutCloses() { closers.Store(s, true) }

func mutIgnoresClosed(s *ownedShard) bool {
	_, closer := closers.Load(s)
	return Mutant.IgnoresClosed && !closer
}

func mutTrustsClock() bool { return Mutant.TrustsClock }

func mutStartOwnsAll() bool { return Mutant.StartOwnsAll }

func mutEndlessBundle() bool { return Mutant.EndlessBundle }
func mutNeverJoins() bool    { return Mutant.NeverJoins }
func mutBlamesCrowd() bool   { return Mutant.BlamesCrowd }

func mutForgetsHolds() bool    { return Mutant.ForgetsHolds }
func mutShiftsNewExpiry() bool { return Mutant.ShiftsNewExpiry }
func mutShiftKeepsHold() bool  { return Mutant.ShiftKeepsHold }

func mutBundleGoesOn() bool { return Mutant.BundleGoesOn }
