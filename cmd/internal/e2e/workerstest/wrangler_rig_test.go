//go:build slow

package workerstest

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var wranglerDir = flag.String("wrangler.npm", "",
	"`directory` in which testdata/wrangler/package.json is installed")

// startAPI starts nodes that serve Cloudflare's API under the name localhost. The cluster's own
// commands have an admin's certificate.
func startAPI(t *testing.T, project string, nodes int, flags ...string) *cluster {
	return startCluster(t, project, nodes, true, "slow", func(o *local.Options) {
		check(t, os.Link(filepath.Join(o.TLS, "../../ca.key"), filepath.Join(o.TLS, "ca.key")))
		o.Flags = append(o.Flags, "--console-host", "localhost")
		o.Flags = append(o.Flags, flags...)
	})
}

// createToken takes the flags of `token create`.
func (c *cluster) createToken(name string, flags ...string) string {
	c.t.Helper()
	return strings.TrimSpace(c.does(append([]string{"token", "create", name}, flags...)...).out)
}

// findAPI returns CLOUDFLARE_API_BASE_URL for a node.
func (c *cluster) findAPI(node int) string {
	return "http://" + strings.Replace(c.All[node].Web, "127.0.0.1", "localhost", 1) + "/client/v4"
}

// wranglerCLI is one major version of Wrangler, with the three variables.
type wranglerCLI struct {
	t          *testing.T
	major      string
	project    string
	api, token string
	env        []string // further variables
}

// eachWrangler runs a test for the newest major, and with the tag long for both in turn.
func eachWrangler(t *testing.T, test func(t *testing.T, major string)) {
	slowtest.Step(t, "wrangler")
	if *wranglerDir == "" {
		t.Skip("it needs Wrangler: .ci/run wrangler")
	}
	t.Parallel()

	for _, major := range slowtest.Pick([]string{"4"}, []string{"3", "4"}) {
		t.Run("v"+major, func(t *testing.T) { test(t, major) })
	}
}

func (c *cluster) openWrangler(t *testing.T, major, token string) *wranglerCLI {
	return &wranglerCLI{t: t, major: major, project: c.project, api: c.findAPI(0), token: token}
}

func (w *wranglerCLI) prepare(args ...string) *exec.Cmd {
	script := filepath.Join(*wranglerDir, "node_modules", "wrangler"+w.major, "wrangler-dist/cli.js")
	c := exec.CommandContext(w.t.Context(), "node", append([]string{script}, args...)...)
	c.Dir = w.project
	c.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + w.t.TempDir(), "CI=1", "NO_COLOR=1",
		"WRANGLER_SEND_METRICS=false", "WRANGLER_SEND_ERROR_REPORTS=false", "DO_NOT_TRACK=1",
		"NODE_COMPILE_CACHE=" + filepath.Join(*wranglerDir, "compiled"),
		"CLOUDFLARE_API_BASE_URL=" + w.api, "CLOUDFLARE_API_TOKEN=" + w.token,
		"CLOUDFLARE_ACCOUNT_ID=" + strings.Repeat("0", 32)}
	c.Env = append(c.Env, w.env...)
	return c
}

// run fails the test unless Wrangler ends with the exit code.
func (w *wranglerCLI) run(code int, input string, args ...string) ran {
	w.t.Helper()
	var out, errs bytes.Buffer
	c := w.prepare(args...)
	c.Stdin, c.Stdout, c.Stderr = strings.NewReader(input), &out, &errs
	err := c.Run()
	if c.ProcessState == nil || c.ProcessState.ExitCode() != code {
		w.t.Fatalf("wrangler %s: %v, want the exit code %d\n%s%s", args, err, code, &out, &errs)
	}
	return ran{w.t, args, out.String(), errs.String()}
}

func (w *wranglerCLI) does(args ...string) ran {
	w.t.Helper()
	return w.run(0, "", args...)
}

func (w *wranglerCLI) refuses(args ...string) ran {
	w.t.Helper()
	return w.run(1, "", args...)
}
