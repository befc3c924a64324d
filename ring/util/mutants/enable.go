package mutants

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Enable switches mutants on until disable is called or the test ends. They apply to the whole
// process, so the test must not be parallel. A function that is already running keeps its rules.
func Enable(t testing.TB, names ...string) (disable func()) {
	t.Helper()
	set := func(on bool) {
		for _, name := range names {
			lookup(t, name).on.Store(on)
		}
	}

	set(true)
	disable = func() { set(false) }
	t.Cleanup(disable)
	return disable
}

// CheckFails checks that an ordinary test of the same package fails with a mutant. That test runs
// in a process of its own.
func CheckFails(t testing.TB, test, name string) {
	t.Helper()
	lookup(t, name)

	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+test+"$")
	cmd.Env = append(os.Environ(), enabledVariable+"="+name)
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), "--- FAIL: "+test) {
		t.Errorf("%s does not notice the mutant %s:\n%s", test, name, out)
	}
}

func lookup(t testing.TB, name string) *Switch {
	t.Helper()
	s := declared[name]
	if s == nil {
		t.Fatalf("cannot enable the mutant %s: this build has no such switch; check the name, and "+
			"build with the overlay as \"go doc ./ring/util/mutants\" shows", name)
	}
	return s
}
