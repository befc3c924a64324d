//go:build mutant

package nodetest_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/internal/rewind"
)

func TestRewindsSeeMutants(t *testing.T) {
	for name, mutant := range map[string]*bool{
		"a new owner ignores the record":  &host.Mutant.IgnoresClosed,
		"the moment comes before closing": &rewind.Mutant.UndoBeforeClosing,
	} {
		t.Run(name, func(t *testing.T) {
			*mutant = true
			defer func() { *mutant = false }()
			for seed := range uint64(20) {
				var err error
				virtual(t, func(t *testing.T) { err = rewindUnderFaults(t, seed, 3) })
				if err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("not noticed in 20 seeds")
		})
	}
}
