//go:build !mutant

package limit

// Mutants exist only under the build tag "mutant". Here the compiler removes them.

func mutRefusesAtCount() bool          { return false }
func mutRefusesFullBatch() bool        { return false }
func mutUnbounded() bool               { return false }
func mutNoRoomToAnswer() bool          { return false }
func mutSyncsAtomic() bool             { return false }
func mutSyncsTransaction() bool        { return false }
func mutNoRoomBeforeTransaction() bool { return false }
func mutAtomicKeeps() bool             { return false }
func mutRefusalKeeps() bool            { return false }
func mutOwnErrorDrops() bool           { return false }
func mutDropsRefund() bool             { return false }
func mutDropsCursor() bool             { return false }
func mutNoRoomAfterSync() bool         { return false }
