package clustertest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestUpgradeIgnoresNoSettingOfUpdatesSilently(t *testing.T) {
	is030 := func(t *testing.T, rev string) bool {
		return resolveRevision(t, rev) == resolveRevision(t, release030)
	}
	runUpgrades(t, is030, testUpgradeIgnoresNoSettingOfUpdatesSilently)
}

func testUpgradeIgnoresNoSettingOfUpdatesSilently(t *testing.T, rev string) {
	older, newer := buildRevision(t, rev), buildProgram(t, checkout(t))
	t.Chdir(t.TempDir())
	config := strings.Replace(vaultProject["wrangler.json"], `{"bindings"`,
		`{"code_update_strategy": {"mode": "deferred"}, "bindings"`, 1)
	for name, text := range map[string]string{"index.js": vaultProject["index.js"],
		"wrangler.json": config, "other.json": strings.Replace(config, "vault", "other", 1)} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	nodes := cmdtest.StartNodesOf(t, older, 3, "--shards", "6", "--timing", "slow", "--workers")
	restart := func(binary string, which ...*cmdtest.Node) {
		for _, n := range which {
			n.Terminate(t)
			n.Binary = binary
			n.Start(t)
			n.WaitServing(t)
		}
	}
	run := func(binary, args string, code int, texts ...string) string {
		t.Helper()
		c := exec.Command(binary, strings.Fields(args+" --server "+nodes[0].Listen)...)
		out, err := c.CombinedOutput()
		if c.ProcessState.ExitCode() != code {
			t.Fatalf("%s: %v, want exit code %d:\n%s", args, err, code, out)
		}
		for _, want := range texts {
			if !strings.Contains(string(out), want) {
				t.Fatalf("%s: want %q in\n%s", args, want, out)
			}
		}
		return string(out)
	}
	expect := func(binary, args string, texts ...string) string {
		t.Helper()
		return run(binary, args, 0, texts...)
	}
	expectNoSupport := func(blamed string) {
		t.Helper()
		expect(newer, "deploy", "ignores code_update_strategy", "Deployed vault")
		// The command asks any node about the members, and an old one cannot tell them apart.
		cmdtest.Eventually(t, "the refusal names "+blamed, func() bool {
			out := run(newer, "deploy --sockets close", shell.ExitError, "cannot deploy",
				"before 0.4.0")
			return strings.Contains(out, blamed)
		})
	}
	expect(older, "deploy", "Deployed vault")
	expectNoSupport("before 0.4.0")
	restart(newer, nodes[:2]...)
	expectNoSupport(nodes[2].Listen)
	cmdtest.Eventually(t, "the old node is named", func() bool {
		return strings.Contains(expect(newer, "deployments"), "A node before 0.4.0")
	})

	restart(newer, nodes[2])
	expect(newer, "deploy", "deploy it with --sockets close", "for at most 300 s")
	expect(newer, "deployments", "Sockets: keep")
	expect(newer, "deploy --sockets close", "Deployed vault")
	if out := expect(newer, "deploy"); strings.Contains(out, "Warning") {
		t.Errorf("the advice was followed, and deploy says:\n%s", out)
	}
	expect(older, "deploy --config other.json --host none", "has no effect", "Deployed other")
	expect(newer, "deployments --name other", "Updates: immediate. Sockets: close")

	// An old owner writes the whole table again.
	restart(older, nodes...)
	expect(older, "deploy --config other.json", "Deployed other")
	restart(newer, nodes...)
	expect(newer, "deployments", "deferred for at most 300 s. Sockets: close")
}
