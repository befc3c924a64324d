package conform

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// workerd knows no assets. Cloudflare serves them with two Workers, which the package miniflare
// has: a router in front of the project's Worker, and one that reads the files from a KV namespace.
const assetServices = `
    (name = "router", worker = (modules = [(name = "m", esModule = embed "router.worker.js")],
      compatibilityDate = "2024-07-31", compatibilityFlags = ["nodejs_compat"],
      bindings = [(name = "ASSET_WORKER", service = "assets"),
        (name = "USER_WORKER", service = "main"), (name = "CONFIG", json = %q)])),
    (name = "assets", worker = (modules = [(name = "m", esModule = embed "assets.worker.js")],
      compatibilityDate = "2024-07-31", compatibilityFlags = ["nodejs_compat", "enable_ctx_exports"],
      bindings = [(name = "ASSETS_KV_NAMESPACE", kvNamespace = "files"),
        (name = "ASSETS_MANIFEST", data = 0x"%x"), (name = "CONFIG", json = %q)])),
    (name = "files", worker = (modules = [(name = "m", esModule = %q)],
      compatibilityDate = "2024-07-31", bindings = [(name = "FILES", json = %q)])),`

const filesWorker = `export default { fetch(request, { FILES }) {
  const [text, contentType] = FILES[new URL(request.url).pathname.slice(1)]
  return new Response(text, { headers: { "cf-kv-metadata": JSON.stringify({ contentType }) } })
} }`

var assetTypes = map[string]string{".html": "text/html; charset=utf-8",
	".css": "text/css; charset=utf-8", ".txt": "text/plain; charset=utf-8"}

// serveAssets writes those Workers to dir, and returns their services.
func serveAssets(t *testing.T, dir, project string, config map[string]any) string {
	for _, name := range []string{"router.worker.js", "assets.worker.js"} {
		must(t, os.WriteFile(filepath.Join(dir, name),
			read(t, *npm, "node_modules/miniflare/dist/src/workers/assets", name), 0o644))
	}
	// The manifest has a header, and then for each file the hashes of its path and its content.
	entries, files := [][]byte{make([]byte, 20)}, map[string][]string{}
	root := filepath.Join(project, config["directory"].(string))
	must(t, fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			content := read(t, root, name)
			where, what := sha256.Sum256([]byte("/"+name)), sha256.Sum256(content)
			entries = append(entries, slices.Concat(where[:16], what[:16], make([]byte, 8)))
			files[hex.EncodeToString(what[:16])] = []string{string(content),
				assetTypes[path.Ext(name)]}
		}
		return err
	}))
	slices.SortFunc(entries, bytes.Compare)

	router := map[string]any{"has_user_worker": true}
	if patterns, ok := config["run_worker_first"].([]any); ok {
		routes := map[string][]string{}
		for _, p := range patterns {
			pattern, not := strings.CutPrefix(p.(string), "!")
			to := map[bool]string{false: "user_worker", true: "asset_worker"}[not]
			routes[to] = append(routes[to], pattern)
		}
		router["static_routing"], config["has_static_routing"] = routes, true
	}
	config["compatibility_date"] = "2026-06-01"
	text := func(v any) []byte {
		b, err := json.Marshal(v)
		must(t, err)
		return b
	}
	return fmt.Sprintf(assetServices, text(router), slices.Concat(entries...), text(config),
		filesWorker, text(files))
}
