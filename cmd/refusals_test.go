package cmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestRestoreUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, want := range map[string]string{
		"--from b":                             "--data is required",
		"--data n":                             "--from URL, --survivors DIR, or both",
		"--data n --survivors a,,b":            "empty value",
		"--data n --survivors a --at 10m":      "use --from alone",
		"--data n --from b --at=":              "--at",
		"--data n --survivors a --from=":       "--from",
		"--data n --from b --survivors=":       "--survivors",
		"--data n --from b --at yesterday":     "is not a restore point",
		"--data n --from b --shards 0":         "want 1 to",
		"--data n --from b --replicas 8":       "want 1 to",
		"--data n --survivors a --timing fast": "want lan or slow",
	} {
		var out strings.Builder
		a := &shell.App{Name: "ringfence", Out: &out, Err: &out}
		code := execute(t.Context(), a, strings.Fields("restore "+args))
		if code != shell.ExitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d, %s", args, code, &out)
		}
	}
}

func TestResumeRefusesUnclearScope(t *testing.T) {
	for _, args := range [][]string{{""}, {"Cart/"}, {"/ann"}, {"Cart", "Order"}} {
		var out strings.Builder
		a := &shell.App{Name: "ringfence", Out: &out, Err: &out}
		if code := execute(t.Context(), a, append([]string{"resume"},
			args...)); code != shell.ExitUsage {
			t.Errorf("%q: exit code %d, %s", args, code, &out)
		}
	}
}

func TestRunsRefusesUnclearRequests(t *testing.T) {
	t.Setenv(shell.ServerEnv, "none") // a request that passes by mistake must reach no cluster
	for _, line := range []string{"", "Trip/1", "Trip --state stuk", "Trip --stat stuck",
		"retyr Trip", "retyr Trip --yes", "cancel Trip/", "cancel Trip --step=",
		"cancel Trip --version 0", "retry Trip --state failed", "retry Trip --value 1",
		"resolve Trip/1 --value text", "resolve Trip/1 --value 1 --fail no",
		"restart Trip --state done", "restart Trip --state stuck", "restart Trip --from=",
		"retry Trip --from pay"} {
		var out strings.Builder
		a := &shell.App{Name: "ringfence", Out: &out, Err: &out}
		code := execute(t.Context(), a, strings.Fields("runs "+line))
		if code != shell.ExitUsage || strings.Contains(out.String(), "HOST:PORT") {
			t.Errorf("%q: exit code %d, %s", line, code, &out)
		}
	}
}
