//go:build mutant

package tenure

// Mutant enables mutants of the output gate. Only the simulation sets it, before a run and from one
// goroutine.
var Mutant struct {
	ReplyAtPropose     bool // a reply leaves when its batch is submitted, before it is applied
	MemoryReadsNotHeld bool // a reply waits for earlier writes only if its event used storage
	NoConfirm          bool // a reply needs no proof that the token is current
	// A confirming round that is on its way counts as proof, even if it began before the event.
	JoinEarlierRound bool
	StaleRelease     bool // replies leave even if the token is lost
	RefusesAwaited   bool // a drain starts no event, even if an event in progress waits for it
	ReadNotHeld      bool // what Find has read waits for no batch
	ReadUnproved     bool // what Find has read needs no proof that the token is current
}

func mutReplyAtPropose() bool     { return Mutant.ReplyAtPropose }
func mutMemoryReadsNotHeld() bool { return Mutant.MemoryReadsNotHeld }
func mutNoConfirm() bool          { return Mutant.NoConfirm }
func mutJoinEarlierRound() bool   { return Mutant.JoinEarlierRound }
func mutStaleRelease() bool       { return Mutant.StaleRelease }
func mutRefusesAwaited() bool     { return Mutant.RefusesAwaited }
func mutReadNotHeld() bool        { return Mutant.ReadNotHeld }
func mutReadUnproved() bool       { return Mutant.ReadUnproved }
