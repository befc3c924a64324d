package clustertest

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestNodeEndsWithItsParent: a node ends when its parent is killed, without help from the kernel,
// as on macOS. The parent is a shell, which sets no signal for its death.
func TestNodeEndsWithItsParent(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	addrs, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	node := cmdtest.Command(t.Context(), "node", "--data", t.TempDir(), "--listen", addrs[0].Listen,
		"--gossip", addrs[0].Gossip, "--http", "off", "--shards", "1")
	shell := exec.Command("sh", append([]string{"-c",
		local.ParentEnv + `=$$ "$@" & echo "pid $!"; wait`, "sh"}, node.Args...)...)
	shell.Env = node.Env
	p := cmdtest.Start(t, shell, nil)
	out, ended := p.Out, p.Ended // it ends when the node, too, has closed the output
	serves := out.Wait(time.After(time.Minute), ended, "serving at ")
	_ = shell.Process.Kill()
	if !serves {
		t.Errorf("the node does not serve:\n%s", out)
	}
	select {
	case <-ended:
	case <-time.After(30 * time.Second):
		t.Error("the node outlives its parent")
		pid, _ := strconv.Atoi(regexp.MustCompile(`pid (\d+)`).FindStringSubmatch(out.String())[1])
		if p, err := os.FindProcess(pid); err == nil {
			_ = p.Kill()
		}
	}
}
