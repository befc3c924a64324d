//go:build slow

package main

import (
	"bufio"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestFirstCommands runs the README's command that starts nodes, and the call that it prints. A
// SIGTERM ends only `go run`, and the cluster must end with it. The README's other command runs
// these tests.
func TestFirstCommands(t *testing.T) {
	slowtest.Step(t, "kill")
	intro := pagetest.FindPart(t, read(t, "../../README.md"), "first commands")
	commands := command.FindAllStringSubmatch(regexp.MustCompile(`#.*`).ReplaceAllString(intro, ""),
		-1)
	if len(commands) != 2 || strings.TrimSpace(commands[1][1]) != "go test ./..." {
		t.Fatalf("the README begins with %q: want commands that start nodes and test", commands)
	}
	if regexp.MustCompile(`(?m)^(replace|exclude)\b`).MatchString(read(t, "../../go.mod")) {
		t.Error("go.mod has replace or exclude, so `go install …@latest` refuses the module")
	}
	shell(t, ".", nil, "go list -export -deps . >/dev/null") // may take longer than next waits
	up := exec.Command("go", append(strings.Fields(commands[0][1])[1:], "--base-port", "0")...)
	up.Dir, up.Stderr = filepath.Join("..", ".."), t.Output()
	lines := start(t, up)
	if line := next(t, lines, "cluster "); !strings.Contains(line, "3 nodes") {
		t.Errorf("want three nodes: %s", line)
	}
	call := next(t, lines, "go run ./cmd/ringfence call ")
	c := exec.Command("go", strings.Fields(call)[1:]...)
	c.Dir = up.Dir
	if b, err := c.CombinedOutput(); err != nil || strings.TrimSpace(string(b)) != "1" {
		t.Errorf("%s: %v\n%s", call, err, b)
	}
	if err := up.Process.Signal(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	if line := next(t, lines, ""); line != "" {
		t.Errorf("after the end: %s", line)
	}
	_ = up.Wait() // it was ended by a signal
}

// start starts a command and returns the lines of its stdout. They end when no process has it open.
func start(t *testing.T, c *exec.Cmd) <-chan string {
	t.Helper()
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	lines := make(chan string)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(out); s.Scan(); {
			lines <- strings.TrimSpace(s.Text())
		}
	}()
	return lines
}

// next returns the next line with the prefix; with none, it waits for the end of the output, which
// it expects within the time, too.
func next(t *testing.T, lines <-chan string, prefix string) string {
	t.Helper()
	deadline := time.After(2 * time.Minute)
	for {
		select {
		case line, open := <-lines:
			switch {
			case !open && prefix == "":
				return ""
			case !open:
				t.Fatalf("the output ended without a line that begins with %q", prefix)
			case prefix != "" && strings.HasPrefix(line, prefix):
				return line
			}
		case <-deadline:
			t.Fatalf("no line that begins with %q, and no end, within two minutes", prefix)
		}
	}
}
