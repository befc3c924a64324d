//go:build slow

package workerstest

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func saveEcho(t *testing.T) (dir string) {
	dir = t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "echo", "main": "src/index.js"}`,
		"src/index.js": `export default { fetch(request, env) {
  const level = new URL(request.url).search.slice(1)
  if (level) console[level]({ [level]: "x".repeat(80), next: "y".repeat(80) })
  return new Response([env.A, env.B, env.C].join())
} }`})
	return dir
}

func TestDevRunsTheProjectAboveAndPrintsObjects(t *testing.T) {
	t.Parallel()
	dir := saveEcho(t)
	d := startDev(t, filepath.Join(dir, "src"))
	for _, level := range []string{"log", "error"} {
		d.answers("/?"+level, ",,")
		d.find(`\{\n +(` + level + `): `)
	}
	save(t, dir, files{".dev.vars": "A=1"})
	d.comesTo("/", "1,,")
	d.stop()
	_, err := os.Stat(filepath.Join(dir, ".ringfence"))
	check(t, err)
	if strings.Contains(d.output(), "Counter") {
		t.Errorf("dev names a class that the project lacks:\n%s", d.output())
	}
}

func TestSecretBulkChangesAllOrNothing(t *testing.T) {
	t.Parallel()
	dir := saveEcho(t)
	d := startDev(t, dir)
	c := &cluster{t: t, project: filepath.Join(dir, "src"), flags: []string{"--server", d.server}}
	save(t, dir, files{"keys": "\ufeffA=\"$1\"\r\nstray\r\nexport B=2\r\n"})
	c.does("secret", "bulk", "../keys").says("Changed 2 secrets of echo", "line 2 is ignored")
	d.answers("/", "$1,2,")
	c.run(0, `/* c */ {"A": null, "C": "3", "UNSET": null,}`, "secret", "bulk")
	for input, want := range map[string]string{"": "has none", `["hidden"]`: "line 1 is neither",
		`{"A": "hidden", "B": 1}`: "not a string", "{\n\"A\": hidden}": "line 2 is not valid",
		`{"A": "1", "B=hidden": ""}`: "a secret's name",

		"A=1\nB=" + strings.Repeat("hidden", 50_000): "at most 256 KiB"} {
		if r := c.run(1, input, "secret", "bulk").says(want); strings.Contains(r.errors, "hidden") {
			t.Errorf("the error shows a value: %.200s", r.errors)
		}
	}
	d.answers("/", ",2,3")
	c.run(2, "", "deploy", "--config", "a.json", "--config", "b.json").says("only one --config")
	d.stop()
}

func TestGatewayTakesTheVisitorFromTrustedProxies(t *testing.T) {
	t.Parallel()
	d := startDev(t, saveLinks(t))
	c := &cluster{t: t, flags: []string{"--server", d.server, "--web", "127.0.0.1:0"}}
	c.run(2, "", "gateway", "--trusted-proxies", "::1").says("needs --workers")
	c.run(2, "", "gateway", "--workers", "--trusted-proxies", "nginx").says("not a proxy's IP")
	c.run(2, "", "gateway", "--workers", "--trusted-proxies", "::/0").says("every visitor")
	for names, want := range map[string]string{",": "not the name", "CF-*": "not the name",
		"none,CF-Ray": "excludes", "CF-Ray": "needs --trusted-proxies"} {
		c.run(2, "", "gateway", "--workers", "--proxy-headers", names).says(want)
	}
	g := start(t, "", append([]string{"gateway", "--workers", "--log-level", "debug",
		"--proxy-headers", "none",
		"--trusted-proxies", "10.0.0.0/8\r\n127.0.0.1"}, c.flags...)...)
	g.url = "http://" + g.find(`web port at (\S+)\n`)
	g.find("switched to a table")
	for url, want := range map[string]string{g.url: "192.0.2.1", d.url: "127.0.0.1"} {
		r, err := http.NewRequest(http.MethodGet, url, nil)
		check(t, err)
		r.Header.Set("X-Forwarded-For", "192.0.2.9, 192.0.2.1, 10.1.1.1")
		resp, err := http.DefaultClient.Do(r)
		check(t, err)
		got, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || string(got) != want {
			t.Errorf("%s: got %q (%v), want %s", url, got, err, want)
		}
	}
	g.stop()
	d.stop()
}
