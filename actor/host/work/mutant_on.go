//go:build mutant

package work

// Mutant switches mutants on. Only tests set it, before a run and from one goroutine.
var Mutant struct {
	RunsEarly         bool // a schedule begins whenever the object's entry falls due
	NextNotIndexed    bool // after a run, the next schedule has no entry in the due index
	KeepsEntries      bool // the removal of an object leaves its entries in the indexes
	ReceiptsGoAtOnce  bool // an expiry removes the receipts
	SweepsNewReceipts bool // receipts from after an expiry go with the older ones

	ForgetsRuns      bool // marks are ignored
	RenewalIgnored   bool // a method cannot set its own schedule again for the same time
	DueDropped       bool // a cron that replaces a due one counts from now
	RunningInherited bool // a cron that replaces a running one runs for the same time
	MovedRunsTwice   bool // a cron that a release has moved runs at the old and the new time
	PausesInAutumn   bool // no line runs in a repeated hour
	TrustsTimes      bool // nothing is pulled in
	PullsEagerly     bool // any step back of the clock pulls a cron in
}

func mutRunsEarly() bool      { return Mutant.RunsEarly }
func mutNextNotIndexed() bool { return Mutant.NextNotIndexed }
func mutKeepsEntries() bool   { return Mutant.KeepsEntries }

func mutReceiptsGoAtOnce() bool { return Mutant.ReceiptsGoAtOnce }

func mutSweepsNewReceipts() bool { return Mutant.SweepsNewReceipts }

func mutForgetsRuns() bool      { return Mutant.ForgetsRuns }
func mutRenewalIgnored() bool   { return Mutant.RenewalIgnored }
func mutDueDropped() bool       { return Mutant.DueDropped }
func mutRunningInherited() bool { return Mutant.RunningInherited }
func mutMovedRunsTwice() bool   { return Mutant.MovedRunsTwice }
func mutPausesInAutumn() bool   { return Mutant.PausesInAutumn }
func mutTrustsTimes() bool      { return Mutant.TrustsTimes }
func mutPullsEagerly() bool     { return Mutant.PullsEagerly }
