//go:build mutant

package post

// Mutant switches mutants on. Only tests set it, before a run and from one goroutine.
var Mutant struct {
	KeepsNumber     bool // Stamp does not replace a number that it has given
	LeavesAtSubmit  bool // a message leaves before its batch is applied
	Overtakes       bool // a message leaves while the one before it waits for its retry
	CoversWaiting   bool // a delivery says that all earlier numbers are done
	RetryNotIndexed bool // a retry has no entry in the due index

	BundlesUnapplied bool // a bundle has messages whose batch is not applied
	BundleSkips      bool // a bundle goes on behind a message whose removal is not applied
	SettlesAll       bool // a report counts for all messages of its bundle
	SuspectsAll      bool // all messages that an owner finds may have run
	MergeForgets     bool // merged pages of receipts keep only the spans of the last
	TrustsRetry      bool // a retry waits for its time, however far that is

	SparesNothing bool // one sender may take all places of its route
	NeverSlow     bool // a delivery keeps its place however long it waits
}

func mutKeepsNumber() bool     { return Mutant.KeepsNumber }
func mutLeavesAtSubmit() bool  { return Mutant.LeavesAtSubmit }
func mutOvertakes() bool       { return Mutant.Overtakes }
func mutCoversWaiting() bool   { return Mutant.CoversWaiting }
func mutRetryNotIndexed() bool { return Mutant.RetryNotIndexed }

func mutBundlesUnapplied() bool { return Mutant.BundlesUnapplied }
func mutBundleSkips() bool      { return Mutant.BundleSkips }
func mutSettlesAll() bool       { return Mutant.SettlesAll }
func mutSuspectsAll() bool      { return Mutant.SuspectsAll }
func mutMergeForgets() bool     { return Mutant.MergeForgets }
func mutTrustsRetry() bool      { return Mutant.TrustsRetry }

func mutSparesNothing() bool { return Mutant.SparesNothing }
func mutNeverSlow() bool     { return Mutant.NeverSlow }
