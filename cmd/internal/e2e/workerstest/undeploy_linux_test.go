//go:build slow

package workerstest

import (
	"io"
	"slices"
	"strings"
	"testing"
)

func TestUndeployAsksOnlyAPerson(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "desk", "main": "index.js"}`,
		"index.js": `export default { fetch: () => new Response("up") }`})
	c := startCluster(t, dir, 1, false, "slow")

	for _, tc := range []struct {
		command, ci, typed string
		asks, removes      bool
	}{
		{"undeploy desk", "", "\n", true, false},
		{"undeploy desk", "", "y\n", true, true},
		{"undeploy desk --yes", "", "\n", false, true},
		{"undeploy desk", "true", "\n", false, true},
		{"undeploy desk --delete-data", "", "y\n", false, false},
	} {
		c.does("deploy")
		screen, terminal := openTerminal(t)
		_, err := io.WriteString(screen, tc.typed)
		check(t, err)

		p := program(t, dir, slices.Concat(strings.Fields(tc.command), c.flags)...)
		p.Env = append(p.Env, "CI="+tc.ci)
		p.Stdin, p.Stdout, p.Stderr = terminal, terminal, terminal
		err = p.Run()
		check(t, terminal.Close())
		shown, _ := io.ReadAll(screen) // a closed terminal ends with an error

		asked := strings.Contains(string(shown), "Remove desk? [y/N]")
		stays := !strings.Contains(string(shown), "Removed desk")
		if asked != tc.asks || stays == tc.removes {
			t.Errorf("%+v: the Worker stays: %t, after %v:\n%s", tc, stays, err, shown)
		}
	}
	c.does("undeploy", "desk").says("Removed desk")
}
