package admission

import "testing"

func TestDecide(t *testing.T) {
	for _, c := range []struct {
		name  string
		facts Facts
		want  Verdict
	}{
		{"an ordinary call", 0, Run},
		{"a call that comes back", Active | Inner, Run},
		{"a late call is not sent to the next owner", Late | Moved, RefuseLate},
		{"a late operator", Late | Closed | Operator, RefuseLate},
		{"the next owner judges the records", Moved | Closed | Expired, RefuseMoved},

		{"a call of a closed object", Closed | Active, RefuseClosed},
		{"a batch of the rewind", Closed | Operator, Run},
		{"a task from before the rewind", Closed | Active | Task, Run},
		{"an inner call from before the rewind", Closed | Active | Inner, Run},
		{"an inner call does not activate a closed object", Closed | Inner, RefuseClosed},
		{"a closed object does not expire", Closed | Expired | Operator, Run},

		{"an expired object", Expired, EraseFirst},
		{"an import into an expired object", Expired | Operator, EraseFirst},
		{"an expired object in memory", Expired | Active, Restart},
		{"its task", Expired | Active | Task, Drop},
		{"its inner call", Expired | Active | Inner, Run},
		{"an inner call after its reset", Expired | Inner, EraseFirst},
		{"an object expires in quarantine", Expired | Suspect | Quarantined, EraseFirst},

		{"an object in quarantine", Suspect | Quarantined | Repeated, RefuseQuarantined},
		{"an object after its quarantine", Suspect, RunOnProbation},
		{"an event of a dead owner", Repeated, RunOnProbation},

		{"an unfinished import", Importing | NewerState, RefuseImporting},
		{"old code", NewerState | Repeated, RefuseNewerState},
	} {
		if got := Decide(c.facts); got != c.want {
			t.Errorf("%s: verdict %d, want %d", c.name, got, c.want)
		}
	}
}

func TestNoRuleHidesALaterOne(t *testing.T) {
	for i, early := range rules {
		for j := i + 1; j < len(rules); j++ {
			if rules[j].facts&early.facts == early.facts {
				t.Errorf("rule %d never applies, because rule %d does", j, i)
			}
		}
	}
}
