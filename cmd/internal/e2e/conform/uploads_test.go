//go:build slow

package conform

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestUploadedApps deploys each app with `wrangler deploy`, and holds that it gives its transcript,
// except for what failing-uploads.txt lists. Without the tag long, it takes a sample.
func TestUploadedApps(t *testing.T) {
	root := copyApps(t)
	listed := readFaults(t, root, "failing-uploads.txt")
	files, err := filepath.Glob(filepath.Join(root, "*/transcript.txt"))
	must(t, err)
	sample := []string{"agents-state", "drizzle", "express"}

	for _, file := range files {
		name := filepath.Base(filepath.Dir(file))
		if !slowtest.Pick(slices.Contains(sample, name), true) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			faults := findFaultsOfUpload(t, placeApp(t, root, name), read(t, file))
			want := listed[name]
			if !matchesList(faults, want) {
				t.Errorf("it fails with:\n  %s\nbut failing-uploads.txt lists:\n  %s",
					strings.Join(faults, "\n  "), strings.Join(want, "\n  "))
			}
		})
	}
}

var (
	placeholderID = regexp.MustCompile(`("(?:database_)?id": )"\w+"`)
	apiRefusal    = regexp.MustCompile(`(?s)\) failed\.\S*(.*?)\[code: `)
)

func findFaultsOfUpload(t *testing.T, dir string, want []byte) []string {
	file := filepath.Join(dir, "wrangler.jsonc") // Cloudflare would refuse such IDs too
	must(t, os.WriteFile(file, placeholderID.ReplaceAll(read(t, file),
		[]byte(`$1"01234567-89ab-cdef-0123-456789abcdef"`)), 0o644))
	prepareApp(t, dir)
	c, token, admin := startAPI(t, filepath.Base(dir)+",prices")
	w := newWrangler(t, dir, packagesOf(dir))
	w.env = append(w.env, "CLOUDFLARE_API_BASE_URL=http://localhost:7423/client/v4",
		"CLOUDFLARE_API_TOKEN="+token, "CLOUDFLARE_ACCOUNT_ID="+strings.Repeat("0", 32))
	commands := [][]string{{"deploy"}}
	if filepath.Base(dir) == "react-router" { // Wrangler deploys one Worker at a time
		commands = [][]string{{"deploy", "--config=dist/prices/wrangler.json"}, {"deploy"}}
	}
	if filepath.Base(dir) == "pg" { // an upload has no localConnectionString
		must(t, os.WriteFile(filepath.Join(dir, "secrets.json"),
			[]byte(`{"HYPERDRIVE": "postgres://app:example@127.0.0.1:9432/postgres"}`), 0o600))
		commands = append(commands, []string{"secret", "bulk", "secrets.json"})
	}
	for _, args := range commands {
		if w.makeCommand(args).Run() != nil {
			why := w.log.String()
			if m := apiRefusal.FindStringSubmatch(why); m != nil {
				why = m[1]
			}
			return []string{"deploy: " + strings.Join(strings.Fields(why), " ")}
		}
	}
	giveAllHosts(t, admin, filepath.Base(dir))

	stop := func() { _ = c.All[0].Stop(t.Context()) } // it fails if a client keeps a stream open
	start := func() func() {
		must(t, c.Start(c.All[0]))
		_, err := c.All[0].WaitServing(t.Context(), 1)
		must(t, err)
		return stop
	}
	stop()
	c.Flags = c.Flags[:len(c.Flags)-1] // the apps' clients use the name localhost too
	return findFaults(driveApp(t, dir, start(), start), want)
}

// giveAllHosts lets the apps' clients reach a Worker. A deployer can give it only its own host.
func giveAllHosts(t *testing.T, adminToken, worker string) {
	q, err := http.NewRequestWithContext(t.Context(), http.MethodPut,
		"http://localhost:7423/client/v4/accounts/0/workers/scripts/"+worker+"/routes",
		strings.NewReader(`[{"pattern": "*/*"}]`))
	must(t, err)
	q.Header.Set("Authorization", "Bearer "+adminToken)
	q.Header.Set("Content-Type", "application/json")

	r, err := http.DefaultClient.Do(q)
	must(t, err)
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(r.Body)
		t.Fatalf("cannot give %s all hosts: %s", worker, body)
	}
}

// startAPI starts a node that serves the apps' port, and returns two tokens.
func startAPI(t *testing.T, workers string) (_ *local.Cluster, deployer, admin string) {
	r := newRingfence(t, t.TempDir())
	run := func(args ...string) string {
		out, err := r.makeRunner()(args)
		must(t, err)
		return strings.TrimSpace(string(out))
	}
	run("cert", "init", "test")
	issue := func(role string) string { return filepath.Join(r.dir, run("cert", "issue", role, "a")) }
	own := issue("node")
	must(t, os.Link(filepath.Join(own, "../../ca.key"), filepath.Join(own, "ca.key")))
	c, err := local.Start(local.Options{Nodes: 1, Dir: t.TempDir(), TLS: own, BasePort: 7420,
		Web: true, Level: "warn", Log: newLog(t), Env: append(r.env, "TZ=UTC"),
		Flags: []string{"--workers", "--timing=slow", "--shards=1",
			"--fetch-allow=127.0.0.1:9100,127.0.0.1:9432", "--console-host=localhost"}})
	must(t, err)
	t.Cleanup(func() { must(t, c.Kill()) })
	_, err = c.WaitServing(t.Context())
	must(t, err)

	server, tls := "--server="+c.Servers()[0], "--tls="+issue("admin")
	return c, run("token", "create", "ci", "--role=deployer", "--worker="+workers, server, tls),
		run("token", "create", "ann", "--role=admin", server, tls)
}
