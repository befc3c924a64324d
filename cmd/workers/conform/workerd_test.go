package conform

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/evanw/esbuild/pkg/api"
)

// The Worker reaches no address. Only a project with the variable ORIGIN has a way out, and that
// leads to the test's own server, whatever the URL says.
const workerdConfig = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "worker", esModule = embed "worker.js")],
      compatibilityDate = "2026-06-01", compatibilityFlags = ["nodejs_compat"],
      durableObjectStorage = (localDisk = "data"),
      durableObjectNamespaces = [%s], bindings = [%s], globalOutbound = %q)),
    (name = "data", disk = (path = "data", writable = true)),
    (name = "internet", network = (allow = [])),
    %s
  ],
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = %q)],
  # The module cloudflare:email needs this one, which Wrangler supplies.
  extensions = [(modules = [(name = "cloudflare-internal:email", internal = true,
    esModule = "export class EmailMessage {}; export default { EmailMessage }")])],
);
`

// workerdProject is what the comparison needs of a wrangler.json. It is read and bundled without
// cmd/wrangler, so that a mistake there shows as a difference.
type workerdProject struct {
	Main    string
	Vars    map[string]json.RawMessage
	Define  map[string]string
	Objects struct {
		Bindings []struct {
			Name  string
			Class string `json:"class_name"`
		}
	} `json:"durable_objects"`
	Assets map[string]any
}

// startWorkerd runs a project on workerd, and returns its URL.
func startWorkerd(t *testing.T, project, origin string) string {
	var p workerdProject
	must(t, json.Unmarshal(read(t, project, "wrangler.json"), &p))
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "data"), 0o755))
	built := api.Build(api.BuildOptions{
		AbsWorkingDir: project, EntryPoints: []string{"./" + p.Main}, Define: p.Define,
		Outfile: filepath.Join(dir, "worker.js"), Write: true, Bundle: true, KeepNames: true,
		Format: api.FormatESModule, Target: api.ES2024,
		Conditions: []string{"workerd", "worker", "browser"},
		External:   []string{"cloudflare:*", "node:*", "path", "os"},
		Loader: map[string]api.Loader{".sql": api.LoaderText, ".html": api.LoaderText,
			".txt": api.LoaderText},
	})
	for _, e := range built.Errors {
		t.Fatalf("cannot bundle for workerd: %s at %+v", e.Text, e.Location)
	}

	var classes, bindings []string
	for _, b := range p.Objects.Bindings {
		classes = append(classes,
			fmt.Sprintf("(className = %q, uniqueKey = %[1]q, enableSql = true)", b.Class))
		bindings = append(bindings,
			fmt.Sprintf("(name = %q, durableObjectNamespace = %q)", b.Name, b.Class))
	}
	outbound, services, entry := "internet", "", "main"
	for name, value := range p.Vars {
		if name == "ORIGIN" {
			outbound, value = "origin", fmt.Appendf(nil, "%q", origin)
			services += fmt.Sprintf(`(name = "origin", external = (address = %q, http = ())),`,
				strings.TrimPrefix(origin, "http://"))
		}
		var text string
		if json.Unmarshal(value, &text) == nil {
			bindings = append(bindings, fmt.Sprintf("(name = %q, text = %q)", name, text))
		} else {
			bindings = append(bindings, fmt.Sprintf("(name = %q, json = %q)", name, value))
		}
	}
	if p.Assets != nil {
		services, entry = services+serveAssets(t, dir, project, p.Assets), "router"
		bindings = append(bindings, fmt.Sprintf(`(name = %q, service = "assets")`, p.Assets["binding"]))
	}
	must(t, os.WriteFile(filepath.Join(dir, "config.capnp"), fmt.Appendf(nil, workerdConfig,
		strings.Join(classes, ", "), strings.Join(bindings, ", "), outbound, services, entry),
		0o644))
	return serveWorkerd(t, dir)
}

func serveWorkerd(t *testing.T, dir string) string {
	found, _ := filepath.Glob(filepath.Join(*npm, "node_modules/@cloudflare/workerd-*/bin/workerd"))
	if len(found) == 0 {
		t.Fatalf("%s has no workerd; run .ci/run workerd", *npm)
	}
	control, w, err := os.Pipe()
	must(t, err)
	log := newLog(t)
	c := exec.CommandContext(t.Context(), found[0], "serve", "--verbose", "--control-fd=3",
		"config.capnp")
	c.Dir, c.ExtraFiles, c.Stdout, c.Stderr = dir, []*os.File{w}, log, log
	must(t, c.Start())
	w.Close()
	t.Cleanup(func() {
		c.Wait() // the test's context has killed it
		control.Close()
	})
	var listening struct{ Port int }
	line, _ := bufio.NewReader(control).ReadBytes('\n')
	if json.Unmarshal(line, &listening) != nil {
		t.Fatal("workerd has ended before it served")
	}
	return fmt.Sprint("http://127.0.0.1:", listening.Port)
}
