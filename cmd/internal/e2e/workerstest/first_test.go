package workerstest

import (
	"fmt"
	"path/filepath"
	"testing"
)

// TestDeployedWorkerAnswersOnEachNode is quick on purpose: go test ./... must take one Worker the
// whole way, from init through deploy to the web ports of real nodes.
func TestDeployedWorkerAnswersOnEachNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if out, err := program(t, dir, "init", "hello").CombinedOutput(); err != nil {
		t.Fatalf("init: %v\n%s", err, out)
	}

	c := startCluster(t, filepath.Join(dir, "hello"), 3, false, "slow")
	c.does("deploy").says("Deployed hello")

	for i, n := range c.All {
		want := fmt.Sprintf(`{"page":"home","visits":%d}`, i+1)
		if status, got, err := fetch(n, "", "/home"); got != want {
			t.Errorf("node %d: got %d %q, %v; want %q", n.Number, status, got, err, want)
		}
	}
}
