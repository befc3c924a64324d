package plan

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestHintToResumeACopySuitsAShell(t *testing.T) {
	for key, want := range map[string]string{
		"ann-2": " resume Cart/ann-2", "it's a; copy": ` resume 'Cart/it'\''s a; copy'`} {
		got := NoteHold(actor.ID{Class: "Cart", Key: key})
		if !strings.HasSuffix(got, want) {
			t.Errorf("%q does not end with %q", got, want)
		}
	}
}
