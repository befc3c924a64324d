package clustertest

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// certificates runs `cert` in a directory of its own.
type certificates struct {
	t  *testing.T
	ca string
}

func newCertificates(t *testing.T, cluster string) certificates {
	c := certificates{t, filepath.Join(t.TempDir(), "certs")}
	cmdtest.Run(t, "cert", "init", cluster, "--ca", c.ca).Want(t, 0)
	if b, err := os.ReadFile(filepath.Join(c.ca, ".gitignore")); err != nil || string(b) != "*\n" {
		t.Errorf("git may take the keys: %q, %v", b, err)
	}
	return c
}

func (c certificates) issue(role, name string, flags ...string) string {
	c.t.Helper()
	o := cmdtest.Run(c.t, append([]string{"cert", "issue", role, name, "--ca", c.ca}, flags...)...)
	o.Want(c.t, 0)
	return strings.TrimSpace(o.Stdout)
}

// TestNewAuthorityByRollingRestarts forms an encrypted cluster, and changes its authority and all
// certificates under load, as the manual says. No call fails.
func TestNewAuthorityByRollingRestarts(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	certs := newCertificates(t, "shop")
	dirs := []string{certs.issue("node", "n1"), certs.issue("node", "n2"),
		certs.issue("node", "n3")}
	l, err := local.Start(local.Options{Nodes: 3, Dir: t.TempDir(), Level: "warn", Log: t.Output(),
		Env: []string{cmdtest.ProgramEnv + "=1"}, TLS: dirs[0], Flags: []string{"--timing",
			"slow"}})
	if err != nil {
		t.Fatal(err)
	}
	stopped := false
	defer func() {
		if !stopped {
			_ = l.Kill()
		}
	}()
	if _, err := l.WaitServing(t.Context()); err != nil {
		t.Fatal(err)
	}
	shop := certs.issue("client", "shop")
	cl, err := client.Dial(t.Context(), l.Servers(), &client.Options{TLS: shop})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var load sync.WaitGroup
	var calls atomic.Int64
	for i := range 8 {
		load.Go(func() {
			object := cl.Object("Counter", fmt.Sprint("tls ", i))
			pace := time.Tick(10 * time.Millisecond) // leaves processors to other tests
			for want := int64(1); ctx.Err() == nil; want++ {
				<-pace
				got, err := actor.Call[int64](t.Context(), object, "Increment", int64(1))
				if err != nil || got != want {
					t.Errorf("call %d of caller %d: %d, %v", want, i, got, err)
					return
				}
				calls.Add(1)
			}
		})
	}
	all := append([]string{shop}, dirs...)
	share := func(from string) {
		t.Helper()
		b, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		for _, dir := range all {
			if err := os.WriteFile(filepath.Join(dir, "ca.crt"), b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	restart := func(tls string) {
		t.Helper()
		l.TLS = tls
		for _, c := range l.All {
			if err := c.Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
			c.TLS = tls
			if err := l.Start(c); err != nil {
				t.Fatal(err)
			}
			if _, err := c.WaitServing(t.Context(), 3); err != nil {
				t.Fatal(err)
			}
		}
	}
	cmdtest.Run(t, "cert", "init", "shop", "--renew", "--ca", certs.ca).Want(t, 0)
	ca := filepath.Join(certs.ca, "ca.crt")
	share(ca)
	restart(dirs[0]) // with both authorities, and the old certificates
	before := calls.Load()
	for _, name := range []string{"n1", "n2", "n3"} {
		certs.issue("node", name)
	}
	certs.issue("client", "shop")
	restart(dirs[1])
	b, err := os.ReadFile(ca)
	if err != nil {
		t.Fatal(err)
	}
	const end = "-----END CERTIFICATE-----\n"
	newest, _, _ := strings.Cut(string(b), end)
	if err := os.WriteFile(ca, []byte(newest+end), 0o600); err != nil {
		t.Fatal(err)
	}
	share(ca)
	restart(dirs[2]) // with the new one alone
	stop()
	load.Wait()
	if calls.Load() == before {
		t.Error("nobody called: this test holds nothing")
	}
	t.Logf("%d calls", calls.Load())
	stopped = true
	if err := l.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestCommandsHearWhyTLSFails: a command that cannot connect says why at once, and not when its
// time is over.
func TestCommandsHearWhyTLSFails(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	certs := newCertificates(t, "shop")
	n1, me := certs.issue("node", "n1"), certs.issue("client", "me")
	stranger := newCertificates(t, "shop").issue("client", "me")
	ports, err := local.FreeAddrs(2)
	if err != nil {
		t.Fatal(err)
	}
	secret, plain := ports[0].Listen, ports[1].Listen
	for _, args := range [][]string{
		{"node", "--data", t.TempDir(), "--listen", secret, "--gossip", ports[0].Gossip, "--http",
			"off",
			"--tls", n1},
		{"node", "--data", t.TempDir(), "--listen", plain, "--gossip", ports[1].Gossip, "--http",
			"off"},
	} {
		if !startNode(t, args).Wait(time.After(time.Minute), nil, "serving at") {
			t.Fatal("a node does not serve")
		}
	}
	cmdtest.Run(t, "call", "Counter/c", "Increment", "1", "--server", secret, "--tls", me).Want(t,
		0)
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"--server", secret}, "accepts only encrypted connections"},
		{[]string{"--server", plain, "--tls", me}, "does not accept encrypted"},
		{[]string{"--server", secret, "--tls", stranger}, "not signed by any authority"},
		{[]string{"--server", secret, "--tls", t.TempDir()}, "cert issue"},
	} {
		o := cmdtest.Run(t, append([]string{"status"}, c.args...)...)
		o.Want(t, shell.ExitError, c.want)
	}
	o := cmdtest.Run(t, "node", "--data", t.TempDir(), "--tls", me)
	o.Want(t, shell.ExitError, "a node needs the role node")
}

// TestWebTLS: browsers get the certificate of --web-tls, and Go's client speaks to objects there.
func TestWebTLS(t *testing.T) {
	certs := newCertificates(t, "shop")
	dir := certs.issue("node", "n1")
	ports, err := local.FreeAddrs(2)
	if err != nil {
		t.Fatal(err)
	}
	out := startNode(t, []string{"node", "--data", t.TempDir(), "--listen", ports[0].Listen,
		"--gossip",
		ports[0].Gossip, "--http", "off", "--tls", dir, "--web", ports[1].Listen, "--web-open",
		"--web-tls",
		dir})
	if !out.Wait(time.After(time.Minute), nil, "web port at") {
		t.Fatal("the web port does not open")
	}
	// The test's certificate has no host name.
	cl := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer cl.CloseIdleConnections()
	r, err := cl.Post("https://"+ports[1].Listen+"/v1/objects/Counter/c/Increment",
		"application/json",
		strings.NewReader("5"))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK || r.TLS == nil {
		t.Errorf("the answer is %s", r.Status)
	}
}

// TestCertInitKeepsGitignore makes an authority in a project's own directory.
func TestCertInitKeepsGitignore(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, ".gitignore")
	if err := os.WriteFile(file, []byte("/bin"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmdtest.Run(t, "cert", "init", "shop", "--ca", dir).Want(t, 0)
	cmdtest.Run(t, "cert", "init", "shop", "--ca", dir, "--renew").Want(t, 0)
	if b, err := os.ReadFile(file); string(b) != "/bin\n*.key\n" {
		t.Errorf(".gitignore has %q, %v", b, err)
	}
}

func TestFlagForRenewalIsRefusedWithItsStep(t *testing.T) {
	t.Parallel()
	certs, data := t.TempDir(), filepath.Join(t.TempDir(), "data")
	cmdtest.Run(t, "cert", "init", "shop", "--ca", certs).Want(t, 0)
	args := []string{"node", "--data", data, "--listen", "127.0.0.1:0", "--shards", "1",
		"--tls", certs}

	cmdtest.Run(t, append(args, "--tls-renew")...).Want(t, 2, "leave the flag out")
	if _, err := os.Stat(data); err == nil {
		t.Error("the node has opened its data")
	}
	cmdtest.Start(t, cmdtest.Command(t.Context(), args...), nil).AwaitLine(t, "serving at")
}
