//go:build slow

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestThreeUsesOfTheReadme starts nodes with seed peers, calls an object from Go, and runs a
// benchmark, with the README's lines. It moves the ports, and keeps the files out of the clone.
func TestThreeUsesOfTheReadme(t *testing.T) {
	slowtest.Step(t, "kill")
	const clone, example = "../..", "./actor/examples/caller"
	port, err := freeport.Run(30)
	if err != nil {
		t.Fatal(err)
	}
	uses := movePorts(pagetest.FindPart(t, read(t, clone+"/README.md"), "three uses"), port)
	caller := movePorts(read(t, filepath.Join(clone, example, "main.go")), port)

	_, excerpt, _ := strings.Cut(uses, "```go\n")
	excerpt, _, _ = strings.Cut(excerpt, "```")
	for line := range strings.Lines(excerpt) {
		if !strings.Contains(caller, line) {
			t.Errorf("%s lacks the README's line %q", example, line)
		}
	}

	dir := t.TempDir()
	write(t, filepath.Join(dir, "caller.go"), caller)
	inClone := strings.NewReplacer("go build", `go build -o "$DIR"`, example, `"$DIR/caller.go"`)

	var nodes []<-chan string
	var out string
	for _, c := range command.FindAllStringSubmatch(uses, -1) {
		switch line := strings.TrimSpace(c[1]); {
		case strings.HasSuffix(line, "&"):
			lines, _ := background(t, dir, nil, strings.TrimSuffix(line, "&")+"--timing slow")
			nodes = append(nodes, lines)
		case strings.HasPrefix(line, "go "):
			out = shell(t, clone, []string{"DIR=" + dir}, inClone.Replace(line))
		default:
			out = shell(t, dir, nil, line)
		}
		if want := c[2]; want != "" && strings.TrimSpace(out) != want {
			t.Errorf("%s: got %q, want %q", c[1], out, want)
		}
	}

	if len(nodes) != 3 || !strings.Contains(out, "ops/s") {
		t.Errorf("got %d nodes and the last output %q, want 3 and a benchmark's", len(nodes), out)
	}
	for _, lines := range nodes {
		next(t, lines, "") // the README has stopped the node
	}
}
