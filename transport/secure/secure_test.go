package secure_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// authority makes an authority for a cluster and returns its directory.
func authority(t *testing.T, cluster string) string {
	t.Helper()
	dir := t.TempDir()
	if err := secure.NewAuthority(dir, cluster, time.Hour); err != nil {
		t.Fatal(err)
	}
	return dir
}

// issue returns a new directory with a certificate.
func issue(t *testing.T, ca, role string, valid time.Duration) string {
	t.Helper()
	out := t.TempDir()
	renew(t, ca, out, role, valid)
	return out
}

func renew(t *testing.T, ca, out, role string, valid time.Duration) {
	t.Helper()
	id := secure.Identity{Principal: tcp.Principal{Role: role, Name: "one"}}
	if err := secure.Issue(ca, out, id, valid); err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, dir string) *secure.Files {
	t.Helper()
	f, err := secure.Open(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// log collects a server's log.
type log struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// handler answers requests with the caller's principal.
type handler struct{}

func (handler) Closed(*tcp.Conn, error) {}
func (handler) Frame(c *tcp.Conn, h transport.Header, _ []byte) {
	if h.Kind == transport.KindRequest {
		c.Respond(h.ID, transport.Response{Body: []byte(c.Peer().Role + "/" + c.Peer().Name)})
	}
}

// serve runs a server until the test ends. s may be nil.
func serve(t *testing.T, s *secure.Files) (addr string, logged *log) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	logged = &log{}
	cfg := tcp.ServerConfig{
		Handshake: func(transport.Hello) transport.HelloReply {
			return transport.HelloReply{Node: 7}
		},
		Handler: func(*tcp.Conn) tcp.Handler { return handler{} },
		Logger:  slog.New(slog.NewTextHandler(logged, nil)),
	}
	if s != nil {
		cfg.Security = s
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = tcp.NewServer(cfg).Serve(ctx, ln)
	}()
	t.Cleanup(func() { cancel(); <-ended })
	return ln.Addr().String(), logged
}

func dial(addr string, s *secure.Files, hello transport.Hello) (*tcp.Conn, error) {
	o := tcp.DialOptions{Handler: handler{}}
	if s != nil {
		o.Security = s
	}
	return tcp.Dial(context.Background(), addr, hello, o)
}

var calls = transport.Hello{Purpose: transport.PurposeCalls}

func TestBothEndsKnowEachOther(t *testing.T) {
	ca := authority(t, "shop")
	addr, _ := serve(t, open(t, issue(t, ca, tcp.RoleNode, time.Hour)))
	for _, role := range secure.Roles {
		c, err := dial(addr, open(t, issue(t, ca, role, time.Hour)), calls)
		if err != nil {
			t.Fatalf("%s: %v", role, err)
		}
		if got := c.Peer().Principal; got != (tcp.Principal{Role: tcp.RoleNode, Name: "one"}) {
			t.Errorf("the server is %+v", got)
		}
		r, err := c.Roundtrip(t.Context(), transport.Request{Name: "who"})
		if err != nil || string(r.Body) != role+"/one" {
			t.Errorf("the server knows %q, %v", r.Body, err)
		}
		c.Close()
	}
}

// TestRefusals: each refusal says at once what is wrong and what to do, to the caller and in the
// server's log.
func TestRefusals(t *testing.T) {
	shop, bank := authority(t, "shop"), authority(t, "bank")
	node := issue(t, shop, tcp.RoleNode, time.Hour)
	client := open(t, issue(t, shop, tcp.RoleClient, time.Hour))
	// Two clusters with one authority: only the names differ.
	named := func(cluster, role string) *secure.Files {
		out := t.TempDir()
		id := secure.Identity{Cluster: cluster, Principal: tcp.Principal{Role: role, Name: "one"}}
		if err := secure.Issue(shop, out, id, time.Hour); err != nil {
			t.Fatal(err)
		}
		return open(t, out)
	}
	var short *secure.Files
	past := time.Now().Add(-10 * time.Minute)
	synctest.Test(t, func(t *testing.T) { // Open refuses a certificate that has expired
		time.Sleep(time.Until(past))
		short = open(t, issue(t, shop, tcp.RoleClient, time.Minute))
	})
	for _, c := range []struct {
		name           string
		server, client *secure.Files
		hello          transport.Hello
		caller, log    string
	}{
		{"plain client", open(t, node), nil, calls, "pass --tls DIR", "accepts only encrypted"},
		{"plain server", nil, client, calls, "leave out --tls", "this is TLS"},
		{"another authority", open(t, node), open(t, issue(t, bank, tcp.RoleClient, time.Hour)),
			calls,
			"not signed by any authority", "does not accept this node's certificate"},
		{"another cluster", named("shop", tcp.RoleNode), named("bank", tcp.RoleClient), calls,
			"is not for the cluster", "does not accept this node's certificate"},
		{"no node's certificate", client, client, calls, "is not a node certificate",
			"does not accept this node's certificate"},
		{"client as member", open(t, node), client, transport.Hello{Purpose: transport.PurposeRaft,
			Node: 3}, "cannot join the cluster", "cannot join the cluster"},
		{"client as node", open(t, node), client, transport.Hello{Purpose: transport.PurposeCalls,
			Node: 3}, "cannot join the cluster", "cannot join the cluster"},
		{"expired", open(t, node), short, calls, "expired on", "expired on"},
	} {
		t.Run(c.name, func(t *testing.T) {
			addr, logged := serve(t, c.server)
			conn, err := dial(addr, c.client, c.hello)
			if err == nil {
				conn.Close()
				t.Fatal("connected")
			}
			if !strings.Contains(err.Error(), c.caller) || !strings.Contains(err.Error(), addr) {
				t.Errorf("the caller hears %q, want %q", err, c.caller)
			}
			if transport.CodeOf(err) != transport.CodeUntrusted {
				t.Errorf("the code of %q is %d", err, transport.CodeOf(err))
			}
			eventually(t, "the log has no "+c.log, func() bool {
				return strings.Contains(logged.String(), c.log) &&
					strings.Contains(logged.String(), "level=WARN")
			})
			t.Logf("caller: %v\nserver: %s", err, logged)
		})
	}
}

// TestStrangersGetNothing: who has no certificate, or one of another authority, cannot use the
// connection on which it is told so.
func TestStrangersGetNothing(t *testing.T) {
	addr, _ := serve(t, open(t, issue(t, authority(t, "shop"), tcp.RoleNode, time.Hour)))
	nc, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	hello := transport.AppendHello(nil, &transport.Hello{MinVersion: 1, MaxVersion: 2,
		Purpose: transport.PurposeCalls})
	b := transport.AppendFrame(nil, transport.Header{Kind: transport.KindHello}, hello)
	b = transport.AppendFrame(b, transport.Header{Kind: transport.KindRequest, ID: 1},
		transport.AppendRequest(nil, &transport.Request{Name: "who"}))
	if _, err := nc.Write(b); err != nil {
		t.Fatal(err)
	}
	all, err := io.ReadAll(nc)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) &&
		!strings.Contains(err.Error(), "reset") {
		t.Fatal(err)
	}
	if !strings.Contains(string(all), "no certificate was presented") ||
		strings.Contains(string(all), "/one") {
		t.Errorf("the answer is %q", all)
	}
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(what)
		}
	}
}

func TestWrongFiles(t *testing.T) {
	ca := authority(t, "shop")
	other := issue(t, authority(t, "bank"), tcp.RoleNode, time.Hour)
	for _, c := range []struct{ name, file, from, want string }{
		{"a key that does not fit", "tls.key", issue(t, ca, tcp.RoleNode, time.Hour),
			"does not match"},
		{"another authority", "ca.crt", other, "not signed by any authority"},
		{"no authority", "ca.crt", "", "ca.crt: it is empty"},
		{"no certificate", "tls.crt", "", "tls.crt: it is empty"},
	} {
		dir := issue(t, ca, tcp.RoleNode, time.Hour)
		var b []byte
		if c.from != "" {
			b, _ = os.ReadFile(filepath.Join(c.from, c.file))
		}
		if err := os.WriteFile(filepath.Join(dir, c.file), b, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := secure.Open(dir, nil)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
	if _, err := secure.Open(t.TempDir(), nil); err == nil ||
		!strings.Contains(err.Error(), "cert issue") {
		t.Errorf("an empty directory: %v", err)
	}
}

// TestUsages: a certificate that others would refuse is refused when its owner starts.
func TestUsages(t *testing.T) {
	for _, c := range []struct {
		role string
		use  x509.ExtKeyUsage
		ok   bool
	}{
		{tcp.RoleNode, x509.ExtKeyUsageServerAuth, false},
		{tcp.RoleNode, x509.ExtKeyUsageClientAuth, false},
		{tcp.RoleClient, x509.ExtKeyUsageServerAuth, false},
		{tcp.RoleClient, x509.ExtKeyUsageClientAuth, true},
	} {
		dir := t.TempDir()
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		own := &x509.Certificate{
			SerialNumber: big.NewInt(1),
			URIs:         []*url.URL{{Scheme: "spiffe", Host: "shop", Path: "/" + c.role + "/one"}},
			NotBefore:    time.Now().Add(-time.Hour),
			NotAfter:     time.Now().Add(time.Hour),
			ExtKeyUsage:  []x509.ExtKeyUsage{c.use},
		}
		der, err := x509.CreateCertificate(rand.Reader, own, own, &key.PublicKey, key)
		if err != nil {
			t.Fatal(err)
		}
		private, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		one := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		for name, b := range map[string][]byte{"ca.crt": one, "tls.crt": one,
			"tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})} {
			if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := secure.Open(dir, nil); (err == nil) != c.ok ||
			!c.ok && !strings.Contains(err.Error(), "lacks a usage") {
			t.Errorf("%s with usage %d: %v", c.role, c.use, err)
		}
	}
}

// TestAuthoritiesAreKept: a slip of the operator destroys no authority, and adds none that names
// another cluster.
func TestAuthoritiesAreKept(t *testing.T) {
	ca := authority(t, "shop")
	if err := secure.NewAuthority(ca, "shpo", time.Hour); err == nil ||
		!strings.Contains(err.Error(), "shop") {
		t.Errorf("an authority of another cluster was added: %v", err)
	}
	if err := os.Remove(filepath.Join(ca, "ca.crt")); err != nil {
		t.Fatal(err)
	}
	before, err := os.ReadFile(filepath.Join(ca, "ca.key"))
	if err != nil {
		t.Fatal(err)
	}
	err = secure.NewAuthority(ca, "shop", time.Hour)
	after, _ := os.ReadFile(filepath.Join(ca, "ca.key"))
	if err == nil || string(before) != string(after) {
		t.Errorf("a key without its certificate was replaced: %v", err)
	}
}

func TestPrivateFiles(t *testing.T) {
	ca := authority(t, "shop")
	for _, dir := range []string{ca, issue(t, ca, tcp.RoleNode, time.Hour)} {
		files, err := os.ReadDir(dir)
		if err != nil || len(files) < 2 {
			t.Fatal(files, err)
		}
		for _, f := range files {
			if i, err := f.Info(); err != nil || i.Mode().Perm() != 0o600 {
				t.Errorf("%s has mode %v, %v", f.Name(), i.Mode(), err)
			}
		}
	}
}

// TestReload changes the authority and all certificates, as the manual says, while callers connect
// all the time. Nobody is refused.
func TestReload(t *testing.T) {
	slowtest.Only(t)
	ca := authority(t, "shop")
	dirs := map[string]string{tcp.RoleNode: issue(t, ca, tcp.RoleNode, time.Hour),
		tcp.RoleClient: issue(t, ca, tcp.RoleClient, time.Hour)}
	server, client := open(t, dirs[tcp.RoleNode]), open(t, dirs[tcp.RoleClient])
	addr, _ := serve(t, server)
	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	var dialing [4]sync.Mutex
	for i := range dialing {
		load.Go(func() {
			for ctx.Err() == nil {
				dialing[i].Lock()
				c, err := dial(addr, client, calls)
				dialing[i].Unlock()
				if err != nil {
					t.Errorf("a caller was refused: %v", err)
					return
				}
				c.Close()
			}
		})
	}
	// A handshake keeps the files that it began with. So it must end before the next step of the
	// change: else its certificate may meet a peer that has dropped the old authority.
	awaitHandshakes := func() {
		for i := range dialing {
			dialing[i].Lock()
			defer dialing[i].Unlock()
		}
	}
	// The expiry tells which certificates are in use.
	step := func(what string, files *secure.Files, role string, valid time.Duration) {
		t.Helper()
		renew(t, ca, dirs[role], role, valid)
		eventually(t, what, func() bool {
			left := time.Until(files.Expires())
			return left < valid && left > valid-10*time.Minute
		})
	}
	if err := secure.NewAuthority(ca, "shop", 9*time.Hour); err != nil {
		t.Fatal(err)
	}
	// First both ends learn the new authority, with their old certificates.
	both, err := os.ReadFile(filepath.Join(ca, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	for role, dir := range dirs {
		if err := os.WriteFile(filepath.Join(dir, "ca.crt"), both, 0o600); err != nil {
			t.Fatal(fmt.Errorf("%s: %w", role, err))
		}
	}
	newNode, newClient := open(t, issue(t, ca, tcp.RoleNode, time.Hour)),
		open(t, issue(t, ca, tcp.RoleClient, time.Hour))
	newAddr, _ := serve(t, newNode)
	accepts := func(addr string, client *secure.Files) func() bool {
		return func() bool {
			c, err := dial(addr, client, calls)
			if err == nil {
				c.Close()
			}
			return err == nil
		}
	}
	eventually(t, "the server does not know the new authority", accepts(addr, newClient))
	eventually(t, "the client does not know the new authority", accepts(newAddr, client))
	awaitHandshakes()
	step("the server has the old certificate", server, tcp.RoleNode, 2*time.Hour)
	step("the client has the old certificate", client, tcp.RoleClient, 3*time.Hour)
	awaitHandshakes()
	// Now nobody needs the old one.
	one, _, _ := strings.Cut(string(both), "-----END CERTIFICATE-----\n")
	for _, dir := range []string{ca, dirs[tcp.RoleNode], dirs[tcp.RoleClient]} {
		if err := os.WriteFile(filepath.Join(dir, "ca.crt"),
			[]byte(one+"-----END CERTIFICATE-----\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	step("the server has the old certificate", server, tcp.RoleNode, 4*time.Hour)
	stop()
	load.Wait()
}
