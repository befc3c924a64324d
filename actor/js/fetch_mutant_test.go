//go:build mutant

package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/js"
)

func TestMutantsOfFetch(t *testing.T) {
	defer func() { js.Mutant.FetchAtOnce, js.Mutant.PullStays = false, false }()
	js.Mutant.FetchAtOnce = true
	cut := onCluster(t, ownerIsCutOff)
	sent := countEmailAroundACut(t)
	js.Mutant.FetchAtOnce, js.Mutant.PullStays = false, true
	moved := onCluster(t, shardMovesUnderAStream)
	t.Logf("FetchAtOnce: %v\nPullStays: %v", cut, moved)
	if cut == nil || sent != 2 || moved == nil {
		t.Error("a mutant was not found")
	}
}
