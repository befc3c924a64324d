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
}

func mutIgnoresVersions() bool { return Mutant.IgnoresVersions }
func mutNoFirstVersion() bool  { return Mutant.NoFirstVersion }
func mutNoClassVersion() bool  { return Mutant.NoClassVersion }
func mutForgetsUpgrade() bool  { return Mutant.ForgetsUpgrade }
func mutKeepsVersion() bool    { return Mutant.KeepsVersion }

var closers sync.Map // the tenures that have closed an object

func (s *ownedShard) mutCloses() { closers.Store(s, true) }

func mutIgnoresClosed(s *ownedShard) bool {
	_, closer := closers.Load(s)
	return Mutant.IgnoresClosed && !closer
}
