//go:build slow

package clustertest

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// An account runs the test program as a user other than root.
type account struct {
	t    *testing.T
	id   int
	home string // has a copy of the program
}

func newAccount(t *testing.T, id int) account {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("other users need root")
	}
	home, err := os.MkdirTemp("", "ringfence-user-") // the parent of t.TempDir is private
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) })

	program := cmdtest.Command(t.Context()).Path
	if out, err := exec.Command("install", program, home+"/program").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := os.Chown(home, id, id); err != nil {
		t.Fatal(err)
	}
	return account{t, id, home}
}

func (a account) command(args ...string) *exec.Cmd {
	c := cmdtest.Command(a.t.Context(), args...)
	c.Path, c.Dir = a.home+"/program", a.home
	c.Env = append(c.Env, "HOME="+a.home, "XDG_CONFIG_HOME="+a.home)
	c.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(a.id), Gid: uint32(a.id)}
	return c
}

func (a account) startNode(at local.Addrs, flags ...string) *cmdtest.Process {
	args := at.Args(filepath.Join(a.home, at.Listen), "warn", nil)
	args = append(args, "--shards", "2", "--timing", "slow")
	return cmdtest.Start(a.t, a.command(append(args, flags...)...), nil)
}

func (a account) wantCall(at local.Addrs, text string) {
	a.t.Helper()
	out, _ := a.command("call", "Map/a", "Get", "[]", "--server", at.Listen).CombinedOutput()
	if !strings.Contains(string(out), text) {
		a.t.Errorf("user %d calls: got %s, want %q", a.id, out, text)
	}
}

// wantHTTP sends a request from a socket that belongs to the account.
func (a account) wantHTTP(method, url string, status int, text string) {
	a.t.Helper()
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.Fchown(int(fd), a.id, a.id) })
	}}
	r, _ := http.NewRequestWithContext(context.Background(), method, "http://"+url, nil)
	transport := http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	res, err := transport.RoundTrip(r)
	if err != nil {
		a.t.Fatal(err)
	}
	defer res.Body.Close()

	body, _ := io.ReadAll(res.Body)
	if res.StatusCode != status || !strings.Contains(string(body), text) {
		a.t.Errorf("user %d, %s: got %d %.300s, want %d with %q", a.id, url, res.StatusCode, body,
			status, text)
	}
}

func TestNodeServesOnlyItsUserAndRoot(t *testing.T) {
	t.Parallel()
	owner, guest, root := newAccount(t, 4242), newAccount(t, 4243), account{t: t}
	at, err := local.Ports(3, 0, true)
	if err != nil {
		t.Fatal(err)
	}
	status, object := at[0].HTTP+"/v1/admin/status", at[0].Web+"/v1/objects/Counter/a/Get"
	const refusal = "belongs to user 4243, but the node runs as user 4242"

	node := owner.startNode(at[0])
	node.AwaitLine(t, "web port at ")
	owner.wantCall(at[0], "{}")
	cmdtest.Run(t, "status", "--server", at[0].Listen).Want(t, 0)
	for _, a := range []account{owner, root} {
		a.wantHTTP("GET", status, 200, "")
		a.wantHTTP("POST", object, 200, "0")
	}

	guest.wantCall(at[0], refusal)
	guest.wantHTTP("GET", status, 403, refusal)
	guest.wantHTTP("GET", at[0].HTTP+"/ui/", 403, refusal)
	guest.wantHTTP("POST", object, 401, "who are you?")
	for _, public := range []string{at[0].HTTP + "/healthz", at[0].HTTP + "/readyz",
		at[0].HTTP + "/metrics", at[0].Web + "/visits/a"} {
		guest.wantHTTP("GET", public, 200, "")
	}

	// Each side checks the other, so the guest's node has to waive its own check.
	guest.startNode(at[1], "--join", at[0].Gossip, "--insecure").AwaitLine(t, refusal)
	guest.startNode(at[2], "--join", at[0].Gossip).AwaitLine(t, "cannot trust "+at[0].Gossip)

	node.Terminate(t)
	owner.startNode(at[0], "--insecure").AwaitLine(t, "web port at ")
	guest.wantCall(at[0], "{}")
	guest.wantHTTP("GET", status, 200, "")
	guest.wantHTTP("POST", object, 200, "0")
}
