package clustertest

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// TestRewindOfClass kills a node and the command midway, repeats the command, and runs the command
// that it prints as the undo.
func TestRewindOfClass(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes, servers := backedUpNodes(t, 3)
	where := []string{"--server", strings.Join(servers, ","), "--timeout", "55s"}
	run := func(args ...string) cmdtest.Outcome { return cmdtest.Run(t, append(args, where...)...) }
	cl, err := client.Dial(t.Context(), servers, &client.Options{Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	const objects = 100
	// add adds to every step-th object, and checks the sum.
	add := func(first, step, n, want int) {
		t.Helper()
		for i := first; i < objects; i += step {
			ref := cl.Object("Counter", fmt.Sprintf("c%03d", i))
			if got, err := actor.Call[int](t.Context(), ref, "Increment", n); got != want {
				t.Fatalf("object %d has %d, %v; want %d", i, got, err, want)
			}
		}
	}
	add(0, 1, 1, 1)
	good := strings.TrimSpace(run("backup", "now").Stdout)
	add(0, 2, 1000, 1001)

	rewind := []string{"rewind", "--class", "Counter", "--at", good}
	ids := strings.Fields(run(append(rewind, "--dry-run")...).Stdout)
	if len(ids) != objects/2 || ids[1] != "Counter/c002" {
		t.Fatalf("the dry run lists %q", ids)
	}
	run("rewind", "--class", "Countre", "--at", good, "--yes").Want(t, 1, `no class "Countre"`)

	rewind = append(rewind, "--yes")
	p := cmdtest.Start(t, cmdtest.Command(t.Context(), append(rewind, where...)...), t.Output())
	for began := time.Now(); !strings.Contains(p.Out.String(), "undo: "); {
		i, err := ops.At(cl, servers[0]).Inspect(t.Context(), ids[0])
		if err == nil && i.Closed != nil {
			break
		} else if time.Since(began) > time.Minute {
			t.Fatal("no object is closed", err)
		}
	}
	for _, process := range []*os.Process{p.Cmd.Process, nodes[2]} {
		_ = process.Kill() // the command may have ended
	}
	<-p.Ended

	o := cmdtest.Outcome{Stdout: p.Out.String()}
	if !strings.Contains(o.Stdout, "undo: ") {
		o = run(rewind...)
		o.Want(t, 0)
	}
	undo := regexp.MustCompile(`(?m)^undo: \S+\nto undo it, run: \S+ (.*)$`).
		FindStringSubmatch(o.Stdout)
	if undo == nil || !strings.Contains(o.Stdout, "put 50 objects") {
		t.Fatalf("it prints %q", o.Stdout)
	}
	add(0, 1, 1, 2)
	cmdtest.Run(t, strings.Fields(strings.ReplaceAll(undo[1], "'", "")+" --yes")...).Want(t, 0)
	add(0, 2, 1, 1002)
	add(1, 2, 1, 3)
}
