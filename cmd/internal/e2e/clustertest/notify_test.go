package clustertest

import (
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// TestNodeNotifiesSystemd checks that a service of Type=notify counts as started when its node
// serves.
func TestNodeNotifiesSystemd(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "notify")
	l, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c := cmdtest.Command(t.Context(), "node", "--data", t.TempDir(), "--listen", "127.0.0.1:0",
		"--http",
		"off")
	c.Env = append(c.Env, "NOTIFY_SOCKET="+socket)
	c.Stderr = t.Output()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Wait() }) // the end of the test's context has killed it
	if err := l.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 100)
	n, _, err := l.ReadFrom(b)
	if got := string(b[:n]); err != nil || got != "READY=1" {
		t.Errorf("systemd heard %q, %v; want READY=1", got, err)
	}
}
