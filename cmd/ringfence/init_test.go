//go:build slow

package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestFirstProgramOfInit runs the commands that `init --go` prints. The project finds this
// clone only if the command is built without -trimpath, as in the step first.
func TestFirstProgramOfInit(t *testing.T) {
	slowtest.Step(t, "first")
	port, err := freeport.Run(4)
	if err != nil {
		t.Fatal(err)
	}
	dir, env := t.TempDir(), []string{fmt.Sprint("RINGFENCE_SERVER=127.0.0.1:", port)}
	printed := shell(t, ".", nil, "go run . init --go "+dir)
	var out string
	for _, line := range regexp.MustCompile(`(?m)^  go .*`).FindAllString(printed, -1) {
		switch line = strings.TrimSpace(line); line {
		case "go run . dev":
			lines, _ := background(t, dir, env, fmt.Sprint(line, " --base-port ", port))
			next(t, lines, "Built and started")
		default:
			out += shell(t, dir, env, line)
		}
	}
	if !strings.HasPrefix(out, "PASS\n") || !strings.HasSuffix(out, "\n1\n") {
		t.Errorf("want a test that passes and a call that returns 1, got\n%s", out)
	}
}
