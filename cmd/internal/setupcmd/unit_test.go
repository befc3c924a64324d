//go:build slow

package setupcmd

import (
	"os"
	"strings"
	"testing"
)

var testLayout = layout{"/etc/ringfence", "/var/lib/ringfence/node", "ringfence.service"}

func TestUnitHasTheHardeningOfTheSuppliedOne(t *testing.T) {
	supplied, err := os.ReadFile("../../ringfence/deploy/ringfence.service")
	if err != nil {
		t.Fatal(err)
	}
	unit, err := formatUnit(new(settings), testLayout)
	if err != nil || !isUnedited(unit) || isUnedited(unit+"\n") {
		t.Fatalf("%v:\n%s", err, unit)
	}
	for line := range strings.Lines(strings.ReplaceAll(string(supplied), "\\\n", "")) {
		switch key, _, _ := strings.Cut(line, "="); key {
		case "Environment", "EnvironmentFile", "ExecStart", "ReadWritePaths":
		default:
			if line[0] != '#' && !strings.Contains(unit, "\n"+line) {
				t.Errorf("the unit lacks %s", line)
			}
		}
	}
}

func TestUnitQuotesWhatSystemdWouldExpand(t *testing.T) {
	s := &settings{Flags: map[string]string{"backup": `/mnt/a b/100%/$HOME"`}}
	unit, err := formatUnit(s, testLayout)
	if want := ` --backup "/mnt/a b/100%%/$$HOME\"" `; err != nil || !strings.Contains(unit, want) {
		t.Errorf("want %s, got %v:\n%s", want, err, unit)
	}
	s.Flags["backup"] = "/mnt\nUser=root"
	if _, err := formatUnit(s, testLayout); err == nil {
		t.Error("a setting can add a line")
	}
	env := formatEnv(map[string]string{"B": `a "$b`, "A": "x/y+z="})
	if want := "A=x/y+z=\nB=\"a \\\"\\$b\"\n"; env != want {
		t.Errorf("got %q, want %q", env, want)
	}
}

func TestUnitLetsChildProcessesWork(t *testing.T) {
	unit, err := formatUnit(&settings{NodeJS: "/opt/node/bin/node"}, testLayout)
	if err != nil || strings.Contains(unit, "\nMemoryDenyWriteExecute") {
		t.Fatalf("%v:\n%s", err, unit)
	}
	for _, want := range []string{" --nodejs /opt/node/bin/node", "\nKillMode=mixed\n",
		"\nOOMPolicy=continue\n", " @pkey\n"} {
		if !strings.Contains(unit, want) {
			t.Errorf("the unit lacks %q", want)
		}
	}
}
