//go:build mutant

package limit

// Mutant switches mutants on. Only tests set it.
var Mutant struct {
	RefusesAtCount          bool // a method that is retried cannot send past the count
	RefusesFullBatch        bool // its full batch is an error
	Unbounded               bool // it sends past the bound in bytes
	NoRoomToAnswer          bool // the method of a message has the bound of a schedule
	SyncsAtomic             bool // a limit syncs in an Atomic class
	SyncsTransaction        bool // a limit syncs in a transaction
	NoRoomBeforeTransaction bool // a transaction begins in a batch that is nearly full
	AtomicKeeps             bool // an Atomic class keeps the writes before an error
	RefusalKeeps            bool // the writes before a refusal stay
	OwnErrorDrops           bool // the writes before the application's error are dropped
	DropsCursor             bool // a transaction that has committed at a limit is dropped
	NoRoomAfterSync         bool // a synced method has no more room for a transaction than others
	DropsRefund             bool // the writes after a failed call are dropped
}

func mutRefusesAtCount() bool          { return Mutant.RefusesAtCount }
func mutRefusesFullBatch() bool        { return Mutant.RefusesFullBatch }
func mutUnbounded() bool               { return Mutant.Unbounded }
func mutNoRoomToAnswer() bool          { return Mutant.NoRoomToAnswer }
func mutSyncsAtomic() bool             { return Mutant.SyncsAtomic }
func mutSyncsTransaction() bool        { return Mutant.SyncsTransaction }
func mutNoRoomBeforeTransaction() bool { return Mutant.NoRoomBeforeTransaction }
func mutAtomicKeeps() bool             { return Mutant.AtomicKeeps }
func mutRefusalKeeps() bool            { return Mutant.RefusalKeeps }
func mutOwnErrorDrops() bool           { return Mutant.OwnErrorDrops }
func mutDropsRefund() bool             { return Mutant.DropsRefund }
func mutDropsCursor() bool             { return Mutant.DropsCursor }
func mutNoRoomAfterSync() bool         { return Mutant.NoRoomAfterSync }
