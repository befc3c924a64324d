package editor

import (
	"slices"
	"testing"

	"github.com/ringfence/ringfence/node/deploy"
)

func TestDiffShowsEditsAndUndoneChanges(t *testing.T) {
	own := func(text string) deploy.Input { return deploy.Input{Own: true, Content: []byte(text)} }
	stable := &deploy.Sources{Inputs: map[string]deploy.Input{"same": own("1\n"),
		"fixed": own("new\r\n"), "gone": own("x\n"), "binary": own("\x001"), "package": {}}}
	older := &deploy.Sources{Inputs: map[string]deploy.Input{"same": own("1\n"),
		"fixed": own("old\r\n"), "gone": own("x\n"), "binary": own("\x002")}}
	got := diffFiles(ownFiles(stable, nil),
		ownFiles(older, map[string][]byte{"gone": nil, "added": []byte("y\n")}))
	want := []FileDiff{{"added", "new", "@@ -0,0 +1 @@\n+y\n"}, {"binary", "changed", ""},
		{"fixed", "changed", "@@ -1 +1 @@\n-new\n+old\n"},
		{"gone", "removed", "@@ -1 +0,0 @@\n-x\n"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
