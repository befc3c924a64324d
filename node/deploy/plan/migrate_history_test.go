package plan

import (
	"fmt"
	"strings"
	"testing"
)

// longHistory returns count migrations with long tags. In steps, # is the migration's number.
func longHistory(count int, steps string) string {
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, " 2027-01-09-a-branch-with-a-long-name-%d:%s", i,
			strings.ReplaceAll(steps, "#", fmt.Sprint(i)))
	}
	return b.String()
}

// deployLine deploys the Worker chat with the options of a script, and returns what that prints.
func (p *player) deployLine(options string) string {
	p.out.Reset()
	p.do(strings.Fields(fmt.Sprint("deploy chat v", p.count, " ", options)))
	return p.out.String()
}

func TestNoHistoryIsLongEnoughToRepeatADeletion(t *testing.T) {
	for _, x := range []struct {
		count   int
		steps   string
		forgets bool
	}{{24, "", false}, {2000, "", false}, {300, "-Old#", false}, {2000, "-Old#", true}} {
		var p player
		want := func(options, says string) {
			t.Helper()
			if got := p.deployLine(options); !strings.Contains(got, says) {
				t.Fatalf("%v: got %q, want %q", x, got, says)
			}
		}
		more := longHistory(x.count, x.steps)
		all := "v1:+A,+B v2:-A v3:+A" + more
		want("code=A,B "+all, "classes [A:A B:B]")

		want("code=A,B bind=A v1:+A,+B"+more+" v2:-A v3:+A", "would delete class A")
		want("code=A,B v1:+A,+B v3:+A"+more+" v2:-A", "would delete class A")

		if !x.forgets {
			want("code=A,B bind=A "+all+" v4:-A v5:+A", "deleted [A]")
			continue
		}
		want("code=A,B "+all+" v4:-A v5:+A", "stop exporting A in the same deployment")
		want("code=B "+all+" v4:-A", "deleted [A]")
		want("code=A,B "+all+" v4:-A v5:+A", "classes [B:B chat_A:A]")
	}
}

func TestHistoriesShareTheirRoom(t *testing.T) {
	var h history
	for i := range 1000 {
		h.add([]Migration{{Tag: fmt.Sprint("v", i), Deleted: []string{"Room"}}})
	}

	n, size := Names{Tags: map[string]string{}}, 0
	for i := range MaxWorkers {
		worker := fmt.Sprint("w", i)
		n.Tags[worker] = "v999"
		n.storeHistory(worker, h)
		size += len(n.Tags[worker+suffixHistory])
		h = n.history(worker)
		if !h.IsPartial || !h.has("v998") {
			t.Fatalf("%s keeps %v", worker, h)
		}
	}
	if size > sharedHistoryBytes+MaxWorkers*minHistoryBytes {
		t.Errorf("they have %d bytes", size)
	}

	had := n.Tags["w0"+suffixHistory]
	n.storeHistory("w0", n.history("w0"))
	if n.Tags["w0"+suffixHistory] != had {
		t.Error("the histories of other Workers have shortened an earlier one")
	}

	n.Tags["w0"] = "other"
	if h := n.history("w0"); h.has("v998") {
		t.Errorf("it trusts the history of another tag: %v", h)
	}
}
