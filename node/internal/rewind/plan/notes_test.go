package plan

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestHintToResumeACopySuitsAShell(t *testing.T) {
	for key, want := range map[string]string{
		"ann-2": " resume Cart/ann-2", "it's a; copy": ` resume 'Cart/it'\''s a; copy'`} {
		got := NoteHold(actor.ID{Class: "Cart", Key: key}, true, true)
		if !strings.HasSuffix(got, want) {
			t.Errorf("%q does not end with %q", got, want)
		}
	}
}

func TestCopyIsNotPromisedItsHoldBesideAnOldMember(t *testing.T) {
	for _, kept := range []bool{true, false} {
		if got := NoteHold(ann, true, kept); strings.Contains(got, "a plain resume") == kept {
			t.Errorf("kept is %v: %s", kept, got)
		}
	}
}
