//go:build slow

package workerstest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestPeopleAndScriptsChooseBetweenDevAndTheLogin(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	c := startAPI(t, t.TempDir(), 1)
	save(t, c.project, files{"wrangler.json": `{"name": "shop", "main": "w.js",
		"compatibility_date": "2025-06-01",
		"migrations": [{"tag": "a", "new_sqlite_classes": ["Cart"]}]}`,
		"w.js": `import { DurableObject } from "cloudflare:workers"
		export class Cart extends DurableObject { place() { return this.env.PLACE ?? "remote" } }
		export default {}`, ".dev.vars": "PLACE=local", "src/empty": ""})
	c.does("deploy")
	script := &cluster{t: t, project: c.project}
	script.does("login", c.createToken("ann", "--role", "admin"), "--server", c.All[0].Listen)

	_, terminal := openTerminal(t)
	typed := func(line string, code int, want string) {
		t.Helper()
		p := program(t, c.project+"/src", strings.Fields(line)...)
		p.Stdin, p.Stderr = terminal, terminal
		out, err := p.Output()
		if p.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Errorf("%s: got %s, %v; want %s and the code %d", line, out, err, want, code)
		}
	}

	const call = "call Cart/a place"
	startDev(t, c.project, "--data", t.TempDir()+"/ringfence-test-1") // the test kit does not count
	typed(call, 0, "remote")

	dev := startDev(t, c.project, "--data", t.TempDir())
	for _, line := range []string{call, "objects Cart", "delete Cart/a --yes", "queues list"} {
		typed(line, shell.ExitUsage, "")
	}
	typed(call+" --local", 0, "local")
	typed(call+" --server "+dev.server, 0, "local")
	typed(call+" --remote", 0, "remote")
	typed("deployments", 0, "shop")
	for _, line := range []string{call, "objects Cart", "delete Cart/a --yes"} {
		script.run(shell.ExitUsage, "", strings.Fields(line)...).says("--local", "--remote")
	}
	script.does(strings.Fields(call+" --remote")...).says("Using the context", "remote")
	script.does(strings.Fields(call + " --local")...).says("local")

	dev.Kill(t)
	typed(call, 0, "remote")
	script.does("objects", "Cart").lacks("Using")
}
