//go:build mutant

package load

// Mutant weakens the rules, to show that tests notice.
var Mutant struct {
	TrustsEstimates bool // a forecast needs no real wait to confirm it
	NeverWary       bool // a call begins if the quickest run of its method would be in time
	NeverStale      bool // an estimate lasts forever
	WaitsToTheEnd   bool // an event stays queued when its time is up
	IgnoresBegun    bool // the work of events that are outside does not count
	OneQueue        bool // calls never pass messages
}

func mutTrustsEstimates() bool { return Mutant.TrustsEstimates }
func mutNeverWary() bool       { return Mutant.NeverWary }
func mutNeverStale() bool      { return Mutant.NeverStale }
func mutWaitsToTheEnd() bool   { return Mutant.WaitsToTheEnd }
func mutIgnoresBegun() bool    { return Mutant.IgnoresBegun }
func mutOneQueue() bool        { return Mutant.OneQueue }
