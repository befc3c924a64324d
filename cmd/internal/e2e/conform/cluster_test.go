//go:build slow

package conform

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

func TestSeveralWorkersOnAClusterWithTLS(t *testing.T) {
	// Each project has a class of its private Worker, if it has such a Worker.
	for name, class := range map[string]string{"services": "Tally", "entrypoints": "Room",
		"bodies": "", "rpc-stubs": "", "workflows": ""} {
		t.Run(name, func(t *testing.T) {
			p := project{kind: "own", name: name}
			p.script = parseTranscript(string(read(t, p.join("transcript.txt"))))
			gateway := startCluster(t, p)
			p.check(t, gateway, *engine)
			if class == "" {
				return
			}
			r, err := http.Post(gateway.url+"/v1/objects/"+class+"/a/readOwner", "application/json",
				nil)
			must(t, err)
			must(t, r.Body.Close())
			if r.StatusCode != http.StatusForbidden {
				t.Errorf("a private class answers %s", r.Status)
			}
		})
	}
}

// startCluster deploys a project to three nodes with TLS and without web ports, and returns their
// gateway. As in `dev`, only the first Worker has an address.
func startCluster(t *testing.T, p project) target {
	r := newRingfence(t, p.copyFiles(t))
	run := func(args ...string) string {
		out, err := r.makeRunner()(args)
		must(t, err)
		return strings.TrimSpace(string(out))
	}
	run("cert", "init", "test")
	issue := func(role string) string { return filepath.Join(r.dir, run("cert", "issue", role, "a")) }
	c, err := local.Start(local.Options{Nodes: 3, Dir: t.TempDir(), TLS: issue("node"),
		Level: "warn", Log: newLog(t), Env: append(r.env, "TZ=UTC"),
		Flags: addNodeJS("--workers", "--timing", "slow", "--shards", "6", allowMocks)})
	must(t, err)
	t.Cleanup(func() { must(t, c.Kill()) })
	_, err = c.WaitServing(t.Context())
	must(t, err)

	server, admin := "--server="+strings.Join(c.Servers(), ","), "--tls="+issue("admin")
	configs, _ := p.script.find("dev")
	first := min(2, len(configs))
	for config := range slices.Chunk(configs[first:], 2) {
		run(append([]string{"deploy", server, admin, "--host=none"}, config...)...)
	}
	run(append([]string{"deploy", server, admin}, configs[:first]...)...)
	const ready = `web port at (\S+)\n`
	r.start(ready, "gateway", "--workers", server, "--tls="+issue("gateway"), "--web=127.0.0.1:0",
		"--web-open", allowMocks)
	return target{url: "http://" + r.find(ready), run: r.makeRunner(server, admin)}
}

// allowMocks lets fetch reach the servers that tests start, as under dev.
const allowMocks = "--fetch-allow=0.0.0.0/0,::/0"
