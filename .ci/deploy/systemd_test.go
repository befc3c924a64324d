package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestSystemdUnit(t *testing.T) {
	text := read(t, files+"ringfence.service")
	unit := make(map[string]string)
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			unit[key] = value
		}
	}
	command := strings.Fields(strings.NewReplacer("${JOIN}", "10.0.0.5:7421,10.0.0.6:7421",
		"${EXPECT}", "3",
		"$FLAGS", "--http=127.0.0.1:7422", "$ZONE", "--zone=a", "$BACKUP",
		"--backup=/mnt/ringfence-backup").Replace(unit["ExecStart"]))
	if len(command) == 0 {
		t.Fatal("ExecStart is missing")
	}
	checkArgs(t, command[1:])
	if !strings.Contains(text, "\nEnvironment=RINGFENCE_TLS=") {
		t.Error("the unit starts a node without TLS")
	}
	grace, err := time.ParseDuration(unit["TimeoutStopSec"] + "s")
	if err != nil {
		t.Fatal(err)
	}
	checkGrace(t, "ringfence.service", grace)

	// A target waits for the services that it wants, unless they have no default dependencies.
	if unit["TimeoutStartSec"] == "infinity" && unit["DefaultDependencies"] != "no" {
		t.Errorf("a host whose cluster is down never reaches %s", unit["WantedBy"])
	}
	if unit["Conflicts"] != "shutdown.target" || unit["Before"] != "shutdown.target" {
		t.Error("a host that shuts down does not stop the node first")
	}

	// The program need not be installed on this machine.
	file := filepath.Join(t.TempDir(), "ringfence.service")
	if err := os.WriteFile(file, []byte(strings.Replace(text, command[0], program, 1)),
		0o644); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("systemd-analyze", "verify", "--man=no", file).CombinedOutput()
	// It warns of unknown keys and succeeds. It may also warn of other units of this machine.
	if err != nil || strings.Contains(string(out), "ringfence.service") {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}
