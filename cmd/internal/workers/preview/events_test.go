//go:build slow

package preview

import (
	"math"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/deploy"
)

func TestEventsAreBoundedAndNumbered(t *testing.T) {
	var l events
	for range maxEvents + 5 {
		l.add(deploy.PreviewEvent{})
	}
	for after, want := range map[int]int{math.MinInt: maxEvents, 0: maxEvents, 6: maxEvents - 1,
		maxEvents + 5: 0, math.MaxInt: 0} {
		got := l.since(after)
		if len(got) != want || want > 0 && got[want-1].Number != maxEvents+5 {
			t.Errorf("after %d: %d events, want %d", after, len(got), want)
		}
	}
	l.clear()
	l.addSecrets(map[string]string{"KEY": "first-value"})
	l.addSecrets(map[string]string{"KEY": "second-value"})
	l.add(deploy.PreviewEvent{Text: strings.Repeat("x", maxText-6) + "first-value"})
	got := l.since(0)
	if len(got) != 1 || got[0].Number != maxEvents+6 || !strings.HasSuffix(got[0].Text,
		"x[secre…") {
		t.Errorf("after a new start: %+v", got)
	}
}
