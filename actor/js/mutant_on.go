//go:build mutant

package js

// Mutant switches mutants on. Only tests set it, before they make a Runtime.
var Mutant struct {
	NoTenureRead bool // a new owner runs objects by the table that it happens to have
	FetchAtOnce  bool // a fetch waits neither for earlier writes nor for the lease
	PullStays    bool // a pull goes on waiting when its shard is to move
	ForgetsCodes bool // an error of the system comes back as one of the application
}

func mutNoTenureRead() bool { return Mutant.NoTenureRead }
func mutFetchAtOnce() bool  { return Mutant.FetchAtOnce }
func mutPullStays() bool    { return Mutant.PullStays }

func mutForgetsCodes() bool { return Mutant.ForgetsCodes }
