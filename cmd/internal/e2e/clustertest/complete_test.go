package clustertest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestCompletion(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	cmdtest.Run(t, "call", "Counter/complete-me", "Increment", "1", "--server", c.server()).Want(t,
		0)
	for _, x := range []struct{ args, want string }{
		{"inspect Count", "Counter/"},
		{"objects Count", "Counter"},
		{"call Counter/complete-", "Counter/complete-me"},
		{"call Counter/complete-me Incr", "Increment"},
		{"remove ", c.servers[0]},
	} {
		args := append([]string{"__complete"}, strings.Split(x.args, " ")...)
		args = append(args[:2:2], append([]string{"--server", c.server()}, args[2:]...)...)
		// Completion prints nothing if the cluster takes longer than a second.
		cmdtest.Eventually(t, x.args+" completes to "+x.want, func() bool {
			return strings.Contains(cmdtest.Run(t, args...).Stdout, x.want)
		})
	}
	for _, shell := range []string{"bash", "zsh", "fish"} {
		if o := cmdtest.Run(t, "completion", shell); o.Code != 0 ||
			!strings.Contains(o.Stdout, "__complete") {
			t.Errorf("no script for %s: %s", shell, o.Stderr)
		}
	}
}
