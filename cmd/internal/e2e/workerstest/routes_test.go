//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

// saveRouted writes a project that answers with its name.
func saveRouted(t *testing.T, dir, name, keys string) {
	save(t, dir, files{
		name + "/index.js": fmt.Sprintf(`export default { fetch: request =>
			request.url.endsWith("/loop") ? fetch(request).catch(e => new Response(e.message))
				: new Response(%q) }`, name),
		name + "/wrangler.json": fmt.Sprintf(`{"name": %q, "main": "index.js", %s}`, name, keys)})
}

// TestRoutes follows routes.md.
func TestRoutes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := startCluster(t, dir, 1, false, "slow")
	rows := regexp.MustCompile("`(.+)` \\| `(.+)` \\| `([^/]+)(.+)`").FindAllStringSubmatch(
		pagetest.FindPart(t, pagetest.Read(t, manual+"routes.md"), "routes"), -1)
	for _, row := range rows {
		saveRouted(t, dir, row[1], `"routes": `+row[2])
		if r := c.does("deploy", row[1]); strings.Contains(r.errors, "route") {
			t.Errorf("%s: %s", row[1], r.errors)
		}
	}
	for _, row := range rows {
		c.answers(row[3], row[4], row[1])
	}
	if status, got, err := fetch(c.All[0], "other.test", "/api/"); status != http.StatusNotFound {
		t.Errorf("another host: got %d %q, %v", status, got, err)
	}
	c.does("deployments").says(`Hosts: shop.test \(follows the Wrangler file\)`)
	c.does("deployments", "--json").says(`"shop.test/api/\*"`, `"follows_file": true`)
	for _, path := range []string{"/api/../cart", "/cart/%2e%2e/api/", "/%61pi/"} {
		if status, got, err := fetch(c.All[0], "shop.test", path); status != http.StatusNotFound {
			t.Errorf("%s: got %d %q, %v", path, status, got, err)
		}
	}

	save(t, dir, files{"api/public/blog/a.txt": "an asset", "api/public/b.txt": "outside"})
	saveRouted(t, dir, "api", `"assets": {"directory": "public"},
		"routes": ["shop.test/v1/*", "shop.test/blog/*", "127.0.0.1/loop", "*.shop.test/*"]`)
	c.does("deploy", "api").says(`shop.test/api/\* is removed`, "the Worker tenants has the route",
		`Hosts: 127.0.0.1/loop, shop.test/blog/\*, shop.test/v1/\*\.`)
	c.answers("shop.test", "/api/", "shop")
	c.answers("shop.test", "/v1/orders", "api")
	asset, err := http.NewRequest("GET", "http://"+c.All[0].Web+"/blog/a.txt", nil)
	check(t, err)
	asset.Host = "shop.test"
	r, err := http.DefaultClient.Do(asset)
	check(t, err)
	defer r.Body.Close()
	if got, err := io.ReadAll(r.Body); string(got) != "an asset" {
		t.Errorf("the asset: got %q, %v", got, err)
	}
	c.answers("shop.test", "/b.txt", "shop")
	if _, got, err := fetch(c.All[0], "", "/loop"); !strings.Contains(got, "16 Workers have") {
		t.Errorf("a Worker that fetches its own route: got %q, %v", got, err)
	}

	saveRouted(t, dir, "api", `"routes": []`)
	c.does("deploy", "api").says("api keeps its routes")
	saveRouted(t, dir, "more", `"routes": []`)
	c.does("deploy", "shop", "--host", "*,shop.test")
	c.refuses("deploy", "more").says("the Worker shop gets .* with --routes")
	c.does("deploy", "shop", "--routes").says("shop no longer gets")
	c.does("deploy", "more")
	c.answers("other.test", "/", "more")
	c.run(2, "", "deploy", "shop", "--routes", "--host", "a.test").says("excludes")
}

func TestDeployWarnsOfRoutesThatItsHostsLack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	saveRouted(t, dir, "app", `"routes": ["https://A.test/*",
		{"pattern": "b.test", "custom_domain": true}, "*.c.test/*"]`)
	c := startCluster(t, dir, 1, false, "slow")
	for _, step := range [][2]string{
		{"--host=*", "routes for *.c.test/*, b.test, https://A.test/* have no effect"},
		{"--host=a.test,x.c.test", "routes for b.test have no effect"},
		{"--message=same hosts", "routes for b.test have no effect"},
		{"--host=a.test,b.test,*.c.test", ""},
		{"--message=same hosts", ""},
	} {
		got := c.does("deploy", "app", step[0]).errors
		if !strings.Contains(got, step[1]) || strings.Contains(got, "routes") != (step[1] != "") {
			t.Errorf("%s: got %q, want the warning %q", step[0], got, step[1])
		}
	}
}

func TestLoopEndsThoughNoHeaderIsPassedOn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"app/wrangler.json": `{"name": "app", "main": "index.js"}`,
		"app/index.js": `export default { fetch(request) {
			const url = new URL(request.url)
			if (url.pathname !== "/" && (url.pathname += "x").length > 40) return new Response("done")
			return fetch(url).catch(e => new Response(e.message))
		} }`})
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy", "app")
	if _, got, err := fetch(c.All[0], "", "/"); !strings.Contains(got, "16 Workers have") {
		t.Errorf("got %q, %v", got, err)
	}
	c.answers("", "/job", "done") // a Worker that calls itself with other URLs is no loop
}

func TestEnvironmentLeavesInheritedRoutesToTheTopLevel(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	saveRouted(t, dir, "shop", `"routes": ["shop.test/api/*"], "env": {"staging": {}}`)
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy", "shop", "--host", "shop.test")
	save(t, dir, files{"shop/index.js": `export default { fetch: () => new Response("staging") }`})
	for range 2 {
		got := c.does("deploy", "shop", "--env", "staging")
		c.answers("shop.test", "/api/", "shop")
		c.answers("other.test", "/", "staging")
		got.says("routes that shop-staging inherits have no effect")
	}
	got := c.does("deploy", "shop", "--env", "staging", "--host", "staging.test").errors
	if strings.Contains(got, "--routes") {
		t.Errorf("it advises to take the routes of shop: %s", got)
	}
	c.does("deploy", "shop", "--env", "staging", "--routes")
	c.answers("shop.test", "/api/", "staging")
}
