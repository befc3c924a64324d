//go:build slow

package docs

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

const token = "sesame"

// Till counts sales by their numbers, and tells callers and sockets which object they have reached.
type Till struct{ s *actor.State }

func newTill(_ context.Context, s *actor.State) (*Till, error) { return &Till{s}, nil }

func (t *Till) Sell(ctx context.Context, sale int) (int, error) {
	n, err := t.Sold(ctx, sale)
	if err != nil {
		return 0, err
	}
	return n + 1, t.s.Storage().Put(ctx, fmt.Sprint(sale), n+1)
}

func (t *Till) Sold(ctx context.Context, sale int) (int, error) {
	n, _, err := actor.Get[int](ctx, t.s.Storage(), fmt.Sprint(sale))
	return n, err
}

// Steal is refused by Authorize.
func (t *Till) Steal(ctx context.Context, sale int) (int, error) { return t.Sell(ctx, sale) }

func (t *Till) Key(context.Context) (string, error)              { return t.s.ID().Key, nil }
func (t *Till) Echo(_ context.Context, s string) (string, error) { return s, nil }
func (t *Till) Who(ctx context.Context) (actor.Principal, error) { return actor.Caller(ctx), nil }

func (t *Till) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }
func (t *Till) Closed(context.Context, *actor.Socket, actor.CloseReason) error    { return nil }

func (t *Till) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	return s.Send(ctx, actor.Message{Text: m.Text + t.s.ID().Key})
}

func authorize(_ context.Context, a actor.Access) error {
	if a.Method == "Steal" {
		return errors.New("nobody may steal")
	}
	return nil
}

func authenticate(*http.Request) (actor.Principal, error) {
	return actor.Principal{Role: "customer", Name: "ann"}, nil
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// await waits until a condition holds.
func await(t *testing.T, holds func() bool, failure func() string) {
	t.Helper()
	for began := time.Now(); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal(failure())
		}
	}
}

// startNode starts a cluster of one node, and returns the address of its console too.
func startNode(t *testing.T) (n *node.Node, console string) {
	t.Helper()
	console = must(freeport.Addr())
	n = must(node.New(node.Config{Data: t.TempDir(), Listen: must(freeport.Addr()),
		Gossip: must(freeport.Addr()), HTTP: console, AdminToken: token, Shards: 4, Timing: "slow",
		Authorize: authorize, Logger: slog.New(slog.DiscardHandler)},
		actor.Define("Till", newTill)))
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	select {
	case <-n.Serving():
	case <-time.After(time.Minute):
		t.Fatal("the node does not serve")
	}
	return n, console
}

// gateway is a web port. stop returns when its calls have ended.
type gateway struct {
	addr string
	stop func()
}

// startGateway starts a web port that shows each request to see, if that is not nil.
func startGateway(t *testing.T, n *node.Node, see func(*http.Request)) gateway {
	t.Helper()
	c := must(client.Dial(t.Context(), []string{n.Addr()}, nil))
	port := must(web.NewHandler(web.Config{Client: c, Authenticate: authenticate}))
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if see != nil {
			see(r)
		}
		port.ServeHTTP(w, r)
	})
	ln := must(net.Listen("tcp", must(freeport.Addr())))
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- web.Serve(ctx, ln, nil, h, time.Minute, slog.New(slog.DiscardHandler)) }()
	stop := sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		c.Close()
	})
	t.Cleanup(stop)
	return gateway{ln.Addr().String(), stop}
}

// proxy is a running nginx. Its client reaches it under any name.
type proxy struct {
	addr   string
	client *http.Client
}

// startNginx runs the configuration of https.md, with other addresses, names and files. Of the
// three consoles only the last one answers.
func startNginx(t *testing.T, web1, web2, console string) proxy {
	t.Helper()
	program, err := exec.LookPath("nginx")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/nginx"); err != nil {
			t.Skip("nginx is not installed: .ci/run nginx installs it")
		}
	}
	_, config, _ := strings.Cut(string(must(os.ReadFile("https.md"))), "```nginx\n")
	config, _, _ = strings.Cut(config, "```")
	dir, addr := t.TempDir(), must(freeport.Addr())
	temporary := "http {"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		temporary += fmt.Sprintf("%s_temp_path %s/%[1]s;", kind, dir)
	}
	me := must(user.Current())
	for old, now := range map[string]string{
		"10.0.0.8:7423": web1, "10.0.0.9:7423": web2, "10.0.0.5:7422": must(freeport.Addr()),
		"10.0.0.6:7422": must(freeport.Addr()), "10.0.0.7:7422": console,
		"listen 443": "listen " + addr, ".example.com;": ".test;",
		"www-data": me.Username + " " + must(user.LookupGroupId(me.Gid)).Name,
		"/run/":    dir + "/", "/var/log/nginx": dir, "/etc/ssl/example.com": dir,
		"/var/www/shop": dir, "http {": temporary,
	} {
		if !strings.Contains(config, old) {
			t.Fatalf("https.md has no %q", old)
		}
		config = strings.ReplaceAll(config, old, now)
	}
	if strings.Contains(config, "10.0.0.") {
		t.Fatal("https.md has an address that this test does not replace")
	}
	lender := httptest.NewTLSServer(nil) // of a certificate, and of a client that trusts it
	lender.Close()
	cert := lender.TLS.Certificates[0]
	for name, content := range map[string][]byte{
		"nginx.conf": []byte(config),
		"index.html": []byte("<!doctype html><title>Shop</title>"),
		"fullchain.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE",
			Bytes: cert.Certificate[0]}),
		"privkey.pem": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY",
			Bytes: must(x509.MarshalPKCS8PrivateKey(cert.PrivateKey))}),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := exec.Command(program, "-e", dir+"/error.log", "-c", dir+"/nginx.conf", "-g", "daemon off;")
	c.Stderr = t.Output()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(c.Process.Signal(syscall.SIGTERM), c.Wait()); err != nil {
			t.Errorf("nginx: %v", err)
		}
		log, _ := os.ReadFile(dir + "/error.log")
		if t.Failed() {
			t.Logf("the end of nginx's log:\n%s", log[max(0, len(log)-2000):])
		}
	})
	await(t, func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	}, func() string { return "nginx does not listen" })
	return proxy{addr, lender.Client()}
}

// send sends a request as a program does. The address is a host name and a path.
func (p proxy) send(t *testing.T, method, address, body string) (status int, answer string) {
	t.Helper()
	host, path, _ := strings.Cut(address, "/")
	r := must(http.NewRequestWithContext(t.Context(), method, "https://"+p.addr+"/"+path,
		strings.NewReader(body)))
	r.Host = host
	res, err := p.client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	return res.StatusCode, string(must(io.ReadAll(res.Body)))
}

// site returns the URL of a host name at the port of addr.
func site(name, addr string) string {
	return "https://" + name + addr[strings.LastIndexByte(addr, ':'):]
}
