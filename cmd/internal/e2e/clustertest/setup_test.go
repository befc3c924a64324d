package clustertest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestSetupOfAProgramWithoutWorkers(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	at, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	// The two ports after --listen must be free too, so it is not one that the system hands out.
	for _, listen := range []string{"127.0.0.1:9420", "127.0.0.1:9430", "127.0.0.1:9440"} {
		o := cmdtest.Run(t, "setup", "localhost", "--dir", t.TempDir(), "--shards", "2",
			"--acme", "off", "--listen", listen, "--web", at[0].HTTP)
		if strings.Contains(o.Stderr, "is not free") {
			continue
		}
		o.Want(t, 0)
		_, command, _ := strings.Cut(o.Stdout, "Start the node with:\n")
		command, _, _ = strings.Cut(command, "\n")
		node := cmdtest.Start(t, cmdtest.Command(t.Context(), strings.Fields(command)[1:]...), nil)
		node.AwaitLine(t, "serving at ")
		return
	}
	t.Fatal("no ports are free")
}
