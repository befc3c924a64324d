//go:build linux && slow

package nemesis

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const webPort = ":7423"

// withWorkers returns the flags of nodes that run Workers, followed by more.
func withWorkers(more ...string) []string {
	return append([]string{"--workers", "--web", "0.0.0.0" + webPort,
		"--fetch-allow=0.0.0.0/0,::/0"}, more...)
}

// deploy deploys a project in testdata.
func (c *cluster) deploy(t *testing.T, project string) {
	t.Helper()
	d := filepath.Join(c.dir, project)
	c.copyDir(t, filepath.Join("testdata", project), d)

	cmd := exec.CommandContext(t.Context(), binary, "deploy", "--server", c.servers()[0])
	cmd.Dir = d
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ringfence deploy: %v\n%s", err, out)
	}
}

// visitor uses each connection once. On a reused one, net/http may repeat a request.
var visitor = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// visit sends a request to the Worker on a node, and returns the body of a successful response.
func (p *process) visit(ctx context.Context, method, path, body string) (string, error) {
	url := "http://" + nodeIP(p.number) + webPort + path
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	resp, err := visitor.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()

	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d: %s", resp.StatusCode, b)
	}
	return string(b), err
}

// persist repeats try until it succeeds, and returns its last error once the limit has passed.
func persist(t *testing.T, limit time.Duration, try func() error) error {
	t.Helper()
	for began := time.Now(); ; pass(t, 200*time.Millisecond) {
		err := try()
		if err == nil || time.Since(began) > limit || t.Context().Err() != nil {
			return err
		}
	}
}
