//go:build slow

package workers

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/transport/client"
)

const editedCode = `import { DurableObject } from "cloudflare:workers"
import word from "word"
export class Box extends DurableObject {
  get() { return word + 1 }
}
`

func TestEditorRoutes(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	must(os.MkdirAll(filepath.Join(dir, "node_modules/word"), 0o755))
	for name, text := range map[string]string{
		"wrangler.json": `{"name": "w", "main": "w.js", "compatibility_date": "2026-06-01",
			"migrations": [{"tag": "v1", "new_sqlite_classes": ["Box"]}]}`,
		"w.js":                       "\ufeff" + strings.ReplaceAll(editedCode, "\n", "\r\n"),
		"node_modules/word/index.js": `export default "packaged"`,
	} {
		must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	built, err := linked{}.Build(t.Context(), hook.Project{Dir: dir}, nil)
	must(err)
	log := slog.New(slog.DiscardHandler)
	p := linked{}.Start(hook.Config{Logger: log})
	defer p.Close()
	addr, err := freeport.Addr()
	must(err)

	// post fails unless the answer has this status and these texts.
	post := func(route string, q any, status int, want ...string) string {
		t.Helper()
		body, err := json.Marshal(q)
		must(err)
		r, err := http.Post("http://"+addr+"/v1/admin/"+route, "", bytes.NewReader(body))
		must(err)
		defer r.Body.Close()
		body, err = io.ReadAll(r.Body)
		must(err)
		for _, text := range want {
			if r.StatusCode != status || !strings.Contains(string(body), text) {
				t.Errorf("%s: got %d %s, want %d %s", route, r.StatusCode, body, status, text)
			}
		}
		return string(body)
	}
	cfg := node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0", HTTP: addr, Shards: 1,
		Timing: "slow", Logger: log}
	wiring.ConfigOf(&cfg).Workers = p.Follower()
	wiring.ConfigOf(&cfg).Bundler = p
	must(node.With(t.Context(), cfg, p.Classes(),
		func(ctx context.Context, c *client.Client) error {
			first, err := deploy.Deploy(ctx, c, built.Upload,
				deploy.Options{Secrets: map[string]string{"KEY": "hush"}})
			if err != nil {
				return err
			}
			q := map[string]any{"worker": "w", "version": first.Version, "over": first.Split}
			edit := func(to string) {
				q["changes"] = map[string]string{"w.js": strings.Replace(editedCode, "+ 1", to, 1)}
			}
			got := post("worker-files", q, 200, `{"w.js":"import { DurableObject }`, `1 }\n}\n"}`)
			if strings.Contains(got, "packaged") {
				t.Errorf("a package is shown: %s", got)
			}
			edit("+ ;")
			post("worker-deploy", q, 400, "w.js:4:25: Unexpected")
			edit("} static { null.x")
			post("worker-deploy", q, 400, "cannot load it", "w.js:4:")
			edit("+ 2")
			post("worker-patch", q, 200, "@@\\n \ufeffimport", `\n+  get() { return word + 2 }\r\n`)
			q["percent"], q["message"] = 25, "two"
			var split struct {
				Split   json.RawMessage
				Version string
			}
			got = post("worker-deploy", q, 200, `"percent":25`)
			if err := json.Unmarshal([]byte(got), &split); err != nil {
				return err
			}
			next := map[string]any{"worker": "w", "version": split.Version}
			post("worker-files", next, 200, `"edited":["w.js"]`)
			post("worker-patch", next, 200, `\n-  get() { return word + 1 }\r\n+  get() {`)
			got = post("worker-list", q, 200, `"by":"admin in the console, from 127.0.0.1"`,
				`"message":"two"`, `"secrets":["KEY"]`, `"runs":{"w":`+string(split.Split))
			if strings.Contains(got, "hush") || strings.Contains(got, "DurableObject") {
				t.Errorf("the list has a secret or code: %s", got)
			}

			q["percent"] = 100
			post("worker-deploy", q, 400, "somebody has deployed it since")
			post("worker-rollback", q, 400, "somebody has deployed it since")
			q["over"] = split.Split
			post("worker-deploy", q, 200, `"next":""`)
			if got, err := c.CallJSON(ctx, "Box", "a", "get", nil); string(got) != `"packaged2"` {
				t.Errorf("got %s, %v", got, err)
			}
			delete(q, "over")
			post("worker-deploy", q, 400, "lacks")
			post("worker-rollback", q, 200, `"stable":"`+first.Version)
			post("worker-preview", q, 400, "without --workers")
			q["version"] = "0"
			post("worker-files", q, 410, "cannot find version")
			return nil
		}))
}
