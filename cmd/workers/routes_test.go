//go:build slow

package workers_test

import (
	"strings"
	"testing"
)

func TestDeployWarnsOfRoutesThatItsHostsLack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, map[string]string{
		"index.js": `export default { fetch: () => new Response("app") }`,
		"wrangler.json": `{"name": "app", "main": "index.js", "routes": ["https://A.test/*",
			{"pattern": "b.test", "custom_domain": true}, "*.c.test/*", "a.test/*"]}`})
	c := startCluster(t, dir, 1, false, "slow")
	for _, step := range [][2]string{
		{"--host=*", "routes for *.c.test, a.test, b.test have no effect"},
		{"--host=a.test,x.c.test", "routes for b.test have no effect"},
		{"--host=a.test,b.test,x.c.test", ""},
		{"--message=same hosts", ""},
	} {
		got := c.does("deploy", step[0]).errors
		if !strings.Contains(got, step[1]) || strings.Contains(got, "routes") != (step[1] != "") {
			t.Errorf("%s: got %q, want the warning %q", step[0], got, step[1])
		}
	}
}
