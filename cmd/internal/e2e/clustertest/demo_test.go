package clustertest

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestDemo runs the whole story and holds each of its lines against what it promises.
func TestDemo(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	if raceDetector {
		t.Skip(
			"the story has three minutes, and a build with the race detector is several times slower",
		)
	}
	dir := t.TempDir()
	// twenty seconds on an idle machine
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	c := cmdtest.Command(ctx, "demo", "--json")
	c.Env = append(c.Env, "TMPDIR="+dir)
	var stdout, stderr strings.Builder
	c.Stdout, c.Stderr = &stdout, &stderr
	began := time.Now()
	err := c.Run()
	took := time.Since(began)
	if err != nil {
		t.Fatalf("%v after %v\n%s%s", err, took, &stdout, &stderr)
	}
	steps := map[int]bool{}
	for line := range strings.Lines(stdout.String()) {
		var k struct {
			Step  int
			Claim string
			OK    bool
		}
		if err := json.Unmarshal([]byte(line), &k); err != nil || !k.OK || k.Claim == "" {
			t.Fatalf("line %q: %v", line, err)
		}
		steps[k.Step] = true
	}
	if len(steps) != 7 || !strings.Contains(stdout.String(), hosting.MovedText) {
		t.Errorf("steps %v of\n%s", steps, &stdout)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	t.Logf("%v\n%s%s", took, &stdout, &stderr)
}

// TestDemoInterrupted: Ctrl-C ends the nodes and removes their directory.
func TestDemoInterrupted(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	dir := t.TempDir()
	c := cmdtest.Command(t.Context(), "demo")
	c.Env = append(c.Env, "TMPDIR="+dir)
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil { // the first claim: the nodes run
		t.Fatal(err)
	}
	if err := c.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = c.Wait()
	if code := c.ProcessState.ExitCode(); code != shell.ExitError {
		t.Errorf("exit code %d", code)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
