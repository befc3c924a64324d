package clustertest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// The test follows the steps of sizing.md, and takes the command from there.
func TestReshardingKeepsEveryObject(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes := cmdtest.StartNodes(t, 3, "--shards", "7", "--timing", "slow")
	// increment adds i to counter i, and expects that this has happened so many times.
	increment := func(n *cmdtest.Node, times int) {
		t.Helper()
		cl, err := client.Dial(t.Context(), []string{n.Listen}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		for i := range 100 {
			got, err := actor.Call[int](t.Context(), cl.Object("Counter", fmt.Sprint(i)),
				"Increment", i)
			if err != nil || got != times*i {
				t.Fatalf("counter %d: got %d, want %d (%v)", i, got, times*i, err)
			}
		}
	}
	increment(nodes[0], 1)

	dir := t.TempDir()
	names := []string{"new", filepath.Join(dir, "0")}
	for i, n := range nodes {
		n.Terminate(t)
		names = append(names, fmt.Sprint("old", i+1), n.Args[2])
		n.Args[2] = filepath.Join(dir, fmt.Sprint(i))
		flag := slices.Index(n.Args, "--shards")
		n.Args = slices.Delete(n.Args, flag, flag+2)
	}
	args := strings.Fields(pagetest.FindPart(t, page(t, "docs/sizing.md"), "reshard"))
	for i := range args {
		args[i] = strings.NewReplacer(names...).Replace(args[i])
	}
	restored := cmdtest.Run(t, args[1:]...)
	restored.Want(t, 0)
	if !strings.Contains(restored.Stdout, "complete: 7 shards") {
		t.Fatalf("not every shard is complete:\n%s", restored.Stdout)
	}

	for _, n := range nodes {
		n.Start(t)
		n.WaitServing(t)
	}
	cmdtest.Eventually(t, "tolerates 1", func() bool {
		var s ops.Status
		cmdtest.Run(t, "status", "--json", "--server", nodes[0].Listen).Decode(t, &s)
		return s.Tolerates == 1 && s.Shards == 64
	})
	nodes[0].Kill(t)
	increment(nodes[1], 2)
}
