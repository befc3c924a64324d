package mutants

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
)

const (
	enabledVariable = "RINGFENCE_TEST_MUTANT"  // a mutant that is on from the start
	reachedVariable = "RINGFENCE_TEST_REACHED" // a directory for the files of Reach
)

// declared changes only while packages are initialized.
var declared = make(map[string]*Switch)

// A Switch turns one mutant on and off. Only the overlay's code uses it.
type Switch struct {
	name    string
	on      atomic.Bool
	reached sync.Once
}

// Declare returns the switch of a new mutant.
func Declare(name string) *Switch {
	s := &Switch{name: name}
	s.on.Store(os.Getenv(enabledVariable) == name)
	declared[name] = s
	return s
}

// Which returns the switch that is on among those of one function, or nil. The overlay has one copy
// of the function for each mutant and none for a pair, so Which panics if two are on.
func Which(switches ...*Switch) *Switch {
	var on *Switch
	for _, s := range switches {
		if !s.on.Load() {
			continue
		}
		if on != nil {
			panic(fmt.Sprintf("the mutants %s and %s weaken the same function", on.name, s.name))
		}
		on = s
	}
	return on
}

// Reach records that a weakened statement is about to run, by creating a file with the mutant's
// name in the directory that RINGFENCE_TEST_REACHED names. Without that record, a mutant that must
// survive would also pass if it never ran.
func (s *Switch) Reach() {
	s.reached.Do(func() {
		dir := os.Getenv(reachedVariable)
		if dir == "" {
			return
		}
		if err := os.WriteFile(filepath.Join(dir, s.name), nil, 0o644); err != nil {
			panic(err)
		}
	})
}
