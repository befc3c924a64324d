package workerstest

import (
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// cluster is nodes with --workers and web ports, and an operator in the directory of a project.
type cluster struct {
	*local.Cluster
	t       *testing.T
	project string
	flags   []string // of each command
	env     []string // likewise, beside the test's own
	log     *cmdtest.Output
	server  *cmdtest.Process // of startSetup
}

func startCluster(t *testing.T, project string, nodes int, tls bool, timing string,
	changes ...func(*local.Options)) *cluster {
	t.Helper()
	log := cmdtest.NewOutput()
	c := &cluster{t: t, project: project, log: log}
	o := local.Options{Nodes: nodes, Dir: t.TempDir(), Level: "info", Web: true, Log: log,
		Flags: []string{"--workers", "--timing", timing}, Env: []string{cmdtest.ProgramEnv + "=1"}}
	if tls {
		dir := t.TempDir()
		cert := func(args ...string) string {
			out, err := program(t, dir, append([]string{"cert"}, args...)...).Output()
			check(t, err)
			if path := strings.TrimSpace(string(out)); filepath.IsAbs(path) {
				return path
			}
			return filepath.Join(dir, strings.TrimSpace(string(out)))
		}
		cert("init", "test")
		o.TLS, c.flags = cert("issue", "node", "all"), []string{"--tls", cert("issue", "admin", "ann")}
	}
	for _, change := range changes {
		change(&o)
	}
	if !strings.Contains(strings.Join(o.Flags, " "), "--fetch-allow") { // mocks are on loopback
		o.Flags = append(o.Flags, "--fetch-allow=0.0.0.0/0,::/0")
	}
	var err error
	c.Cluster, err = local.Start(o)
	check(t, err)
	t.Cleanup(func() {
		check(t, c.Kill())
		if t.Failed() {
			t.Logf("the nodes:\n%s", log)
		}
	})
	c.flags = append(c.flags, "--server", strings.Join(c.Servers(), ","))
	c.serving()
	return c
}

// serving waits until all nodes are up.
func (c *cluster) serving() {
	c.t.Helper()
	for _, n := range c.All {
		_, err := n.WaitServing(c.t.Context(), len(c.All))
		check(c.t, err)
	}
}

// ran is a command that has ended.
type ran struct {
	t           *testing.T
	args        []string
	out, errors string
}

// run runs a command, and fails unless it ends with that code.
func (c *cluster) run(code int, input string, args ...string) ran {
	c.t.Helper()
	var out, errors strings.Builder
	p := program(c.t, c.project, slices.Concat(args, c.flags)...)
	p.Env = append(p.Env, c.env...)
	p.Stdin, p.Stdout, p.Stderr = strings.NewReader(input), &out, &errors
	err := p.Run()
	r := ran{c.t, args, out.String(), errors.String()}
	if got := p.ProcessState.ExitCode(); got != code {
		c.t.Fatalf("%s: got code %d (%v), want %d:\n%s%s", args, got, err, code, r.errors, r.out)
	}
	return r
}

func (c *cluster) does(args ...string) ran {
	c.t.Helper()
	return c.run(0, "", args...)
}

func (c *cluster) refuses(args ...string) ran {
	c.t.Helper()
	return c.run(1, "", args...)
}

// says fails unless the output matches all patterns.
func (r ran) says(patterns ...string) ran {
	r.t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(r.errors + r.out) {
			r.t.Errorf("%s: the output lacks %q:\n%s%s", r.args, pattern, r.errors, r.out)
		}
	}
	return r
}

// deployed is what a deployment prints with --json.
type deployed struct {
	Version string
	Number  int
	Split   struct {
		Stable, Next string
		Percent      int
	}
	Classes map[string]string
	Without []string
}

func (r ran) deployed() (d deployed) {
	r.t.Helper()
	check(r.t, json.Unmarshal([]byte(r.out), &d))
	return d
}

// fetch asks a node's web port. An empty host is the port's own.
func fetch(n *local.Node, host, path string) (status int, body string, _ error) {
	q, err := http.NewRequest("POST", "http://"+n.Web+path, nil) // which is never sent twice
	if err != nil {
		return 0, "", err
	}
	q.Host = host
	r, err := (&http.Client{Timeout: patience}).Do(q)
	if err != nil {
		return 0, "", err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	return r.StatusCode, string(b), err
}

// answers fails unless a path has this answer now, on all nodes.
func (c *cluster) answers(host, path, want string) {
	c.t.Helper()
	for _, n := range c.All {
		if status, got, err := fetch(n, host, path); got != want {
			c.t.Fatalf("%s%s on node %d: got %d %q, %v; want %q", host, path, n.Number, status, got,
				err, want)
		}
	}
}
