//go:build slow

package workerstest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

func TestManualOfAIWorks(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), `"llama3.1"`) &&
			r.Header.Get("Authorization") == "Bearer k" {
			io.WriteString(w, `{"choices": [{"message": {"content": "Paris"}}]}`)
		}
	}))
	defer server.Close()
	dir := t.TempDir()
	save(t, dir, files{"key": "\ufeffk\r\n",
		"wrangler.toml": "name = 'ask'\nmain = 'w.js'\ncompatibility_date = '2026-06-01'\n" +
			"[ai]\nbinding = 'AI'",
		"w.js": `export default { fetch: (_, env) => env.AI
			.run("@cf/meta/llama-3.1-8b-instruct", { prompt: "The capital of France?" })
			.then((r) => new Response(r.response), (e) => new Response(e.message)) }`})
	without := startDev(t, dir)
	without.find("has no server at .* pass --ai-server")
	if got := without.get("/"); !strings.Contains(got, "--ai-server URL") {
		t.Errorf("without a server: %s", got)
	}
	without.stop()

	page, err := os.ReadFile(manual + "sockets.md")
	check(t, err)
	line := strings.NewReplacer("\\", "", "http://localhost:11434", server.URL).
		Replace(pagetest.FindPart(t, string(page), "flags"))
	startDev(t, dir, append(strings.Fields(line)[2:], "--ai-key-file", "key")...).answers("/",
		"Paris")
}

func TestRateLimitsCountByNamespaceAndKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "api", "main": "w.js",
		"compatibility_date": "2026-06-01",
		"ratelimits": [{"name": "A", "namespace_id": "1", "simple": {"limit": 2, "period": 60}},
			{"name": "B", "namespace_id": 2, "simple": {"limit": 1, "period": 60}}],
		"unsafe": {"bindings": [{"name": "OLD", "type": "ratelimit", "namespace_id": "1",
			"simple": {"limit": 2, "period": 60}}]}}`,
		"w.js": `export default { async fetch(request, env) {
			const [, name, key] = new URL(request.url).pathname.split("/")
			return new Response(String((await env[name].limit({ key })).success))
		} }`})
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	port := &process{t: t, url: "http://" + c.All[0].Web}
	port.until("six calls fall into one minute", func() bool {
		began, got := time.Now(), ""
		key := began.Format("150405.000000")
		for _, path := range []string{"/A/", "/OLD/", "/A/", "/A/other", "/B/", "/B/"} {
			got += port.get(path+key) + " "
		}
		within := time.Now().Minute() == began.Minute()
		if within && got != "true true false true true false " {
			t.Fatalf("got %s", got)
		}
		return within
	})
}
