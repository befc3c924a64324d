//go:build mutant

package plan

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestScriptsSeeMutants(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	for _, name := range []string{
		"plan.KeepsPending", "plan.AnnouncesTwice", "plan.ForgetsPending",
		"plan.SplitsMigrations", "plan.RollsOverMigrations", "plan.DropsOldest",
		"plan.RenamesAnew", "plan.ReusesNames", "plan.AbandonsObjects",
		"plan.ReplaysMigrations", "plan.RefillsVacatedNames",
	} {
		disable := mutants.Enable(t, name)
		seen := false
		for _, file := range files {
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			seen = seen || play(string(b)) != string(b)
		}
		disable()
		if !seen {
			t.Errorf("no script notices %s", name)
		}
	}
}

func TestRemovalsSeeMutants(t *testing.T) {
	for name, changes := range map[string][]*Change{
		"plan.IgnoresPreviewFlag": {guarded(removalOf("shop"))},
		"plan.ForgetsSharing":     {classless("wiki", ""), undeployOf("wiki"), removalOf("shop")},
	} {
		deletes := func() bool {
			s := shopTable{t: t}
			s.takes(classless("shop", ""))
			for _, c := range changes {
				_ = s.try(c) // a refusal deletes nothing
			}
			return len(s.Unfinished("shop").Stores) > 0
		}

		disable := mutants.Enable(t, name)
		seen := deletes()
		disable()
		if !seen || deletes() {
			t.Errorf("the removal does not depend on %s", name)
		}
	}
}
