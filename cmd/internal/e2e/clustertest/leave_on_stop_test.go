package clustertest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// The copying takes longer than a stop may. Package nodetest has the rules of the leave.
func TestProcessServesUntilItHasLeftAndStartsAsANewNode(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const shards, megabytes, drain = 2, 20, 5 * time.Second
	nodes := cmdtest.StartNodes(t, 2, "--leave-on-stop", "--replicas", "1", "--timing", "slow",
		"--shards", fmt.Sprint(shards), "--drain-timeout", drain.String(), "--snapshot-rate", "1MiB",
		"--web", "127.0.0.1:0")
	leaving, staying := nodes[0], nodes[1]
	cl, err := client.Dial(t.Context(), []string{staying.Listen}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()

	// The first ring depends on the nodes' random IDs, and may give both shards to the node that
	// stays. The other would then have nothing to copy.
	cmdtest.Eventually(t, "each node has one shard", func() bool {
		var s ops.Status
		cmdtest.Run(t, "status", "--server", staying.Listen, "--json").Decode(t, &s)
		return len(s.Moves) == 0 && s.Nodes[0].Owned == 1 && s.Nodes[1].Owned == 1
	})

	keys := map[ring.ShardID]string{}
	for i := 0; len(keys) < shards; i++ {
		keys[ring.ShardOf("Map", fmt.Sprint(i), shards)] = fmt.Sprint(i)
	}
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 1e6)
	for _, key := range keys {
		for i := range megabytes {
			_, _ = random.Read(value)
			arg := map[string][]byte{fmt.Sprint(i): value}
			if err := cl.Object("Map", key).Call(t.Context(), "Put", arg, nil); err != nil {
				t.Fatal(err)
			}
		}
	}

	began := time.Now()
	if err := leaving.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	status := func() string { return cmdtest.Run(t, "status", "--server", staying.Listen).Stdout }
	cmdtest.Eventually(t, "the node is leaving",
		func() bool { return strings.Contains(status(), "leaving") })
	report := cmdtest.Run(t, "doctor", "--server", staying.Listen).Stdout
	if strings.Contains(report, "fails visitors") {
		t.Errorf("doctor blames the node that leaves:\n%s", report)
	}

	select {
	case <-leaving.Ended:
	case <-time.After(3 * time.Minute):
		t.Fatalf("the node does not end: %s", leaving.Err)
	}
	took := time.Since(began)
	if !leaving.Cmd.ProcessState.Success() || took < drain+local.StopLimit ||
		strings.Contains(leaving.Err.String(), "cannot leave") {
		t.Fatalf("the node has ended after %v with %v: %s", took, leaving.Cmd.ProcessState, leaving.Err)
	}

	leaving.Start(t)
	leaving.WaitServing(t)
	if !strings.Contains(leaving.Err.String(), "joins as a new one") {
		t.Errorf("the node has kept its ID: %s", leaving.Err)
	}
}
