//go:build slow

package workerstest

import (
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/local"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestAPersonChoosesBetweenDevAndTheLogin(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("MAKELEVEL", "")
	t.Setenv("npm_lifecycle_event", "")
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
	script.does(strings.Fields(call)...).says("Using the context", "remote")
	script.does("objects", "Cart").says("Using the context")

	// "$@" is the command. A further one after it keeps a shell from replacing itself.
	save(t, c.project, files{"plain.sh": `"$@"; exit`, "nested.sh": `a=$(timeout 60 "$@"); exit`,
		"prompt.sh": `bash --norc -ic '"$@"; exit' - "$@"; exit`})
	for line, want := range map[string]int{
		`sh plain.sh "$@"; exit`:               0,
		`exec bash -eo pipefail plain.sh "$@"`: 0,
		`set -m; bash nested.sh "$@"; exit`:    0,
		`MAKELEVEL=1 "$@"`:                     0,
		`npm_lifecycle_event=seed "$@"`:        0,

		`bash -c "$*; exit"; exit`:         0,
		`bash -s "$@" <plain.sh >&2; exit`: 0,
		`sh plain.sh setsid "$@"; exit`:    0, // as the npm package starts it

		`bash -c 'exec -a unknown flock plain.sh "$@"' - "$@"`: 0,

		`bash --norc -ic 'a=$("$@"); exit' - "$@"`:            shell.ExitUsage,
		`bash --norc -ic 'echo | { "$@" >&2; exit; }' - "$@"`: shell.ExitUsage,

		`npm_lifecycle_event=npx "$@"`:            shell.ExitUsage,
		`exec "$@"`:                               shell.ExitUsage,
		`"$@"; exit`:                              shell.ExitUsage,
		`timeout 60 "$@"; exit`:                   shell.ExitUsage,
		`set -m; "$@"; exit`:                      shell.ExitUsage,
		`set -m; sh -c '"$@"; exit' - "$@"; exit`: shell.ExitUsage,
		`sh prompt.sh "$@"`:                       shell.ExitUsage,
	} {
		_, fresh := openTerminal(t)
		p := program(t, c.project, strings.Fields(call)...)
		p.Args = append([]string{"sh", "-c", line, "sh", p.Path}, p.Args[1:]...)
		p.Path = "/bin/sh"
		p.Env = append(p.Env, local.ParentEnv+"=") // the shell is its parent
		p.Stdin, p.Stderr = fresh, fresh
		p.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
		err := p.Run()
		if p.ProcessState.ExitCode() != want {
			t.Errorf("%s: got %v, want the code %d", line, err, want)
		}
		fresh.Close()
	}

	dev.Kill(t)
	typed(call, 0, "remote")
	script.does("objects", "Cart").lacks("Using")
}
