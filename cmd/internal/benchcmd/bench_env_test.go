//go:build slow

package benchcmd

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/bench/suite"
)

// For a cluster elsewhere, --fault-cmd applies the faults.
func TestBenchAppliesFaultsThroughTheUsersCommand(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	n := &commandNodes{
		command: "echo $RINGFENCE_FAULT $RINGFENCE_NODE >> " + log +
			"; test $RINGFENCE_FAULT = add && echo h:4; test \"$RINGFENCE_NODE\" != h:3",
		addrs: []string{"h:1", "h:2", "h:3"},
		log:   io.Discard,
	}
	for _, f := range []suite.Fault{suite.Kill, suite.Start, suite.Pause, suite.Resume} {
		if err := n.Fault(t.Context(), f, "h:1"); err != nil {
			t.Error(err)
		}
		if want := f != suite.Kill; slices.Contains(n.Addrs(), "h:1") != want {
			t.Errorf("after %s: nodes %v", f, n.Addrs())
		}
	}
	if err := n.Fault(t.Context(), suite.Stop, "h:3"); err == nil ||
		!strings.Contains(err.Error(), "--fault-cmd failed to stop node h:3") {
		t.Errorf("a command that fails: %v", err)
	}
	if addr, err := n.Add(t.Context()); err != nil || addr != "h:4" ||
		!slices.Equal(n.Addrs(), []string{"h:1", "h:2", "h:3", "h:4"}) {
		t.Errorf("added %q (%v): %v", addr, err, n.Addrs())
	}
	b, err := os.ReadFile(log)
	if want := "kill h:1\nstart h:1\npause h:1\nresume h:1\nstop h:3\nadd\n"; err != nil ||
		string(b) != want {
		t.Errorf("got %q (%v), want %q", b, err, want)
	}
	n.command = "echo two words"
	if _, err := n.Add(t.Context()); err == nil || !strings.Contains(err.Error(), "two words") {
		t.Errorf("got %v", err)
	}
}

func TestFold(t *testing.T) {
	if got := fold("a bb  ccc dddd e", 6); got != "a bb\nccc\ndddd e" {
		t.Errorf("got %q", got)
	}
}
