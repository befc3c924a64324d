//go:build !mutant

package js

func mutNoTenureRead() bool { return false }
func mutFetchAtOnce() bool  { return false }
func mutPullStays() bool    { return false }

func mutForgetsCodes() bool { return false }
