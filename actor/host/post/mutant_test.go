//go:build mutant

package post

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestModelSeesMutants(t *testing.T) {
	for _, name := range []string{"post.LeavesAtSubmit", "post.Overtakes", "post.CoversWaiting",
		"post.RetryNotIndexed", "post.BundlesUnapplied", "post.BundleSkips", "post.SettlesAll",
		"post.MergeForgets", "post.TrustsRetry"} {
		disable := mutants.Enable(t, name)
		wrong, seed := "", uint64(0)
		for ; wrong == "" && seed < 1000; seed++ {
			wrong = history(seed)
		}
		disable()
		if wrong == "" {
			t.Errorf("%s: not noticed in 1,000 seeds", name)
		}
		t.Logf("%s: seed %d: %s", name, seed-1, wrong)
	}
}

func TestNeighbourSeesMutants(t *testing.T) {
	for senders, name := range map[int]string{1: "post.SparesNothing", 600: "post.NeverSlow"} {
		want := countLooks(senders, "S", 1000)
		disable := mutants.Enable(t, name)
		got := countLooks(senders, "S", 1000)
		disable()
		if got <= want {
			t.Errorf("%d senders: %d looks with the mutant, and %d without", senders, got, want)
		}
	}
}
