//go:build slow && linux

package workerstest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/acmetest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// public is a cluster with --acme, and its CA. Each process has an address of 127.0.0.0/8, because
// the CA asks for the same ports everywhere.
type public struct {
	*cluster
	ca            *acmetest.CA
	plain, secure int // ports
	home          string
	nodes         []*server
}

// server is a node or a gateway.
type server struct {
	*cmdtest.Process
	local.Addrs
	ip, data string
	args     []string
	log      *cmdtest.Output
}

func newPublic(t *testing.T, lifetime time.Duration) *public {
	free, err := local.FreeAddrs(1)
	check(t, err)
	port := func(addr string) int {
		n, err := strconv.Atoi(addr[strings.LastIndexByte(addr, ':')+1:])
		check(t, err)
		return n
	}
	p := &public{cluster: &cluster{t: t, project: t.TempDir()}, home: t.TempDir(),
		plain: port(free[0].Listen), secure: port(free[0].HTTP)}
	p.ca = acmetest.Start(t,
		acmetest.Options{HTTPPort: p.plain, TLSPort: p.secure, Lifetime: lifetime})
	return p
}

func (p *public) newServer(ip string, args ...string) *server {
	s := &server{ip: ip, log: cmdtest.NewOutput(), args: slices.Concat(args[:1], []string{
		"--acme=" + p.ca.URL, "--web", fmt.Sprint(ip, ":", p.secure),
		"--web-redirect", fmt.Sprint(ip, ":", p.plain)}, args[1:])}
	p.t.Cleanup(func() {
		if log := s.log.String(); strings.Contains(log, "PRIVATE KEY") || p.t.Failed() {
			p.t.Errorf("the log of %s ends:\n%s", ip, log[max(0, len(log)-3000):])
		}
	})
	return s
}

func (p *public) startNodes(n int, flags ...string) {
	addrs, err := local.FreeAddrs(n)
	check(p.t, err)
	var seeds, servers []string
	for _, a := range addrs {
		seeds, servers = append(seeds, a.Gossip), append(servers, a.Listen)
	}
	for i, a := range addrs {
		data := p.t.TempDir()
		s := p.newServer(fmt.Sprint("127.0.0.", 11+i), append([]string{"node", "--data", data,
			"--listen", a.Listen, "--gossip", a.Gossip, "--http", a.HTTP, "--timing", "slow",
			"--shards", "4", "--log-level", "info"}, flags...)...)
		s.Addrs, s.data = a, data
		if n > 1 {
			s.args = append(s.args, "--bootstrap-expect", fmt.Sprint(n), "--join",
				strings.Join(seeds, ","))
		}
		p.nodes = append(p.nodes, s)
		p.launch(s)
	}
	for _, s := range p.nodes {
		s.AwaitLine(p.t, "serving at ")
	}
	p.flags = []string{"--server", strings.Join(servers, ",")}
}

func (p *public) launch(s *server) {
	c := cmdtest.Command(context.Background(), s.args...)
	c.Env = append(c.Env, "SSL_CERT_FILE="+p.ca.TrustFile, "HOME="+p.home, "XDG_DATA_HOME=")
	s.Process = cmdtest.Start(p.t, c, s.log)
}

// deploy deploys a Worker that answers with what it knows of the visitor.
func (p *public) deploy(name string, routes ...string) ran {
	save(p.t, p.project, files{
		name + "/index.js": `export default { fetch: r => new Response([r.url, r.cf.httpProtocol,
			...["x-forwarded-proto", "x-real-ip", "cf-ipcountry"].map(h => r.headers.get(h)),
		].join(" ")) }`,
		name + "/wrangler.json": fmt.Sprintf(`{"name": %q, "main": "index.js", "routes": ["%s"]}`,
			name, strings.Join(routes, `", "`))})
	return p.does("deploy", name, "--routes")
}

// visit sends a request with forged headers to a server, on a new connection.
func (p *public) visit(s *server, url string) (*http.Response, string, error) {
	port := p.secure
	if strings.HasPrefix(url, "http:") {
		port = p.plain
	}
	transport := &http.Transport{ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{RootCAs: p.ca.Roots},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", fmt.Sprint(s.ip, ":", port))
		}}
	defer transport.CloseIdleConnections()
	q, _ := http.NewRequest("GET", url, nil)
	q.Header = http.Header{"X-Real-Ip": {"192.0.2.1"}, "Cf-Ipcountry": {"XX"}}
	r, err := transport.RoundTrip(q)
	if err != nil {
		return nil, "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return r, string(body), err
}

// shake returns the valid certificate that a server presents, or nil.
func (p *public) shake(s *server, name string) *x509.Certificate {
	c, err := tls.Dial("tcp", fmt.Sprint(s.ip, ":", p.secure),
		&tls.Config{RootCAs: p.ca.Roots, ServerName: name})
	if err != nil {
		return nil
	}
	defer c.Close()
	return c.ConnectionState().PeerCertificates[0]
}

func (p *public) awaitCertificate(s *server, name string) (c *x509.Certificate) {
	p.t.Helper()
	cmdtest.EventuallyWithin(p.t, time.Minute, s.ip+" has a certificate for "+name, func() bool {
		c = p.shake(s, name)
		return c != nil
	})
	return c
}

// awaitDoctor waits until doctor says all the texts.
func (p *public) awaitDoctor(texts ...string) (out string) {
	p.t.Helper()
	defer func() {
		if p.t.Failed() || testing.Verbose() {
			p.t.Log(out)
		}
	}()
	cmdtest.EventuallyWithin(p.t, time.Minute, fmt.Sprint("doctor says ", texts), func() bool {
		b, _ := program(p.t, p.project, append([]string{"doctor"}, p.flags...)...).CombinedOutput()
		out = strings.Join(strings.Fields(string(b)), " ")
		return !slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(out, s) })
	})
	return out
}

func (p *public) wantCount(kind string, want int) {
	p.t.Helper()
	if got := p.ca.Count(kind); got != want {
		p.t.Errorf("the CA has got %d requests %s, want %d", got, kind, want)
	}
}

// checkKeysAreHidden looks for the keys, and for the names under which they are stored, in case the
// values are encoded.
func (p *public) checkKeysAreHidden() {
	shown := map[string]string{}
	for _, line := range []string{"export", "export RingfenceVault", "doctor --json",
		"status --json", "objects RingfenceVault", "inspect RingfenceVault/acme", "tail --since 1h"} {
		ctx, cancel := context.WithTimeout(p.t.Context(), 5*time.Second) // it ends tail
		out, _ := cmdtest.Command(ctx, append(strings.Fields(line), p.flags...)...).CombinedOutput()
		cancel()
		shown[line] = string(out)
	}
	console := &process{t: p.t, url: "http://" + p.nodes[0].HTTP + "/v1/admin/"}
	for _, path := range []string{"health", "classes", "checkup",
		"objects?class=RingfenceVault", "inspect?object=RingfenceVault/acme"} {
		shown[path] = console.get(path)
	}
	for where, text := range shown {
		p.t.Logf("%s: %.150q", where, text)
		for _, secret := range []string{"PRIVATE KEY", "certmagic/", "sites/"} {
			if strings.Contains(text, secret) {
				p.t.Errorf("%s shows %q", where, secret)
			}
		}
	}
}

func TestClusterSharesItsCertificates(t *testing.T) {
	t.Parallel()
	p := newPublic(t, 0)
	p.ca.Point("*", "127.0.0.20") // a gateway without Workers, which orders none of the names
	check(t, program(t, p.project, "cert", "init", "test").Run())
	issue := func(role string) string {
		out, err := program(t, p.project, "cert", "issue", role, "a").Output()
		check(t, err)
		return "--tls=" + filepath.Join(p.project, strings.TrimSpace(string(out)))
	}
	p.startNodes(3, "--workers", "--log-level", "debug", issue("node"))
	asGateway := append([]string{"gateway", issue("gateway")}, p.flags...)
	p.flags = append(p.flags, issue("admin"))
	answering := p.newServer("127.0.0.20", asGateway...)
	p.launch(answering)
	answering.AwaitLine(t, "web port at ")

	var names []string
	routes := []string{"localhost/*", "127.0.0.1/*", "*/all/*"}
	for i := range 97 {
		names = append(names, fmt.Sprintf("n%d.shop.test", i))
		routes = append(routes, names[i]+"/*")
	}
	began := time.Now()
	p.deploy("shop", routes...)
	cmdtest.EventuallyWithin(t, patience, "all are issued without a visitor",
		func() bool { return p.ca.Count(acmetest.Finalize) >= len(names) })
	t.Logf("%d certificates took %v", len(names), time.Since(began))
	for _, name := range names {
		first := p.awaitCertificate(p.nodes[0], name)
		for _, s := range p.nodes[1:] {
			if !first.Equal(p.awaitCertificate(s, name)) {
				t.Errorf("the nodes have different certificates for %s", name)
			}
		}
	}
	if p.shake(p.nodes[0], "stranger.test") != nil {
		t.Error("a visitor has got a certificate for an unknown name")
	}
	p.wantCount(acmetest.NewAccount, 1)
	p.wantCount(acmetest.NewOrder, len(names))
	const url = "https://n1.shop.test/a%20b?c"
	if _, got, err := p.visit(p.nodes[1], url); got != url+" HTTP/2 https 127.0.0.1 " {
		t.Errorf("the Worker sees %q, %v", got, err)
	}
	r, _, err := p.visit(p.nodes[2], "http://n1.shop.test/a%20b?c")
	if err != nil || r.StatusCode != 308 || r.Header.Get("Location") != url {
		t.Errorf("plain HTTP gets %v, %v", r, err)
	}

	copied := filepath.Join(p.nodes[0].data, "acme", names[0])
	if info, err := os.Stat(copied); err != nil || info.Mode() != 0o600 {
		t.Errorf("the copy is %v, %v", info, err)
	}
	if written, _ := os.ReadDir(p.home); len(written) > 0 {
		t.Errorf("the home directory has %v", written)
	}
	p.checkKeysAreHidden()

	p.ca.Intercept(acmetest.BeDown)
	gateway := p.newServer("127.0.0.21", append(asGateway, "--workers")...)
	p.launch(gateway)
	p.awaitCertificate(gateway, names[0])
	gateway.Terminate(t)
	for _, s := range p.nodes {
		s.Kill(t)
	}
	p.launch(p.nodes[0])
	p.awaitCertificate(p.nodes[0], names[0]) // without the CA, and without a majority
	answering.Terminate(t)
}

func TestRenewalOutlivesTheNodeThatOrders(t *testing.T) {
	t.Parallel()
	if !cmdtest.Isolate(t) { // after a failed challenge, the probes ask the system's DNS
		return
	}
	p := newPublic(t, 75*time.Second)
	p.ca.Point("*", "127.0.0.11")
	p.startNodes(3, "--workers")
	p.deploy("shop", "shop.test")
	first := p.awaitCertificate(p.nodes[0], "shop.test")
	countOrders := func(s *server) int { return strings.Count(s.log.String(), "ordering a cert") }
	var before []int
	for _, s := range p.nodes {
		p.awaitCertificate(s, "shop.test")
		before = append(before, countOrders(s))
	}
	killed := make(chan struct{})
	p.ca.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		select {
		case <-killed:
		case <-t.Context().Done():
		}
		return false
	})
	var holder int
	cmdtest.EventuallyWithin(t, time.Minute, "a node renews without a visitor", func() bool {
		holder = slices.IndexFunc(p.nodes, func(s *server) bool {
			return countOrders(s) > before[slices.Index(p.nodes, s)]
		})
		return holder >= 0
	})
	p.nodes[holder].Kill(t)
	others := slices.Delete(slices.Clone(p.nodes), holder, holder+1)
	p.ca.Point("*", others[0].ip)
	close(killed)
	cmdtest.EventuallyWithin(t, time.Minute, "the others have a new certificate", func() bool {
		renewed := true
		for _, s := range others {
			r, _, err := p.visit(s, "https://shop.test/")
			if err != nil || r.StatusCode != http.StatusOK {
				t.Fatalf("a visitor gets %v, %v", r, err)
			}
			renewed = renewed && !r.TLS.PeerCertificates[0].Equal(first)
		}
		return renewed
	})
	p.wantCount(acmetest.NewAccount, 1)
	p.wantCount(acmetest.Finalize, 2)
}

func TestDoctorExplainsMissingCertificates(t *testing.T) {
	t.Parallel()
	if !cmdtest.Isolate(t) { // the probes ask the system's DNS
		return
	}
	p := newPublic(t, 0)
	certificate, key := acmetest.NewCertificate(t, "*.own.test")
	p.ca.Roots.AppendCertsFromPEM(certificate)
	save(t, p.project, files{"site/fullchain.pem": string(certificate),
		"site/privkey.pem": string(key)})
	p.ca.Point("*", "127.0.0.11")
	p.ca.Intercept(acmetest.BeDown)
	p.startNodes(1, "--workers", "--console-host", "Ops.Test.", "--web-tls",
		filepath.Join(p.project, "site"))
	node := p.nodes[0]
	p.awaitDoctor("cannot order the certificate for ops.test: the CA does not answer")
	p.ca.Intercept(nil)
	p.awaitCertificate(node, "ops.test")

	p.ca.Point("shop.test", "127.0.0.99")
	routes := []string{"shop.test", "a.own.test", "*.own.test/*", "*.shop.test/*"}
	p.deploy("shop", routes...).says("certificates")
	out := p.awaitDoctor("for shop.test: the CA does not reach this cluster", "127.0.0.99", "DNS",
		"for *.shop.test: --acme gets no wildcard")
	if strings.Contains(out, "own.test") || p.shake(node, "a.own.test") == nil {
		t.Errorf("--web-tls does not cover its names: %s", out)
	}
	for path, want := range map[string]string{"/readyz": "see the log",
		"/metrics": `ringfence_certificate_renewal_failed{kind="acme"} 1`} {
		got := (&process{t: t, url: "http://" + node.HTTP}).get(path)
		if !strings.Contains(got, want) || strings.Contains(got, "shop.test") {
			t.Errorf("%s: got %.2000q", path, got)
		}
	}

	p.ca.Point("shop.test", node.ip)
	p.ca.Intercept(acmetest.LimitRate)
	orders := p.ca.Count(acmetest.NewOrder)
	p.deploy("shop", routes[:3]...)
	cmdtest.Eventually(t, "a visitor causes an order", func() bool {
		return p.shake(node, "shop.test") == nil && p.ca.Count(acmetest.NewOrder) > orders
	})
	p.awaitDoctor("for shop.test: the CA's rate limit is reached: too many new orders")
	p.ca.Intercept(nil)
	p.deploy("shop", routes[:3]...) // the same again: otherwise the next order is in an hour
	p.awaitCertificate(node, "shop.test")
	p.awaitDoctor("nothing is wrong")
	p.wantCount(acmetest.Finalize, 2)

	p.deploy("shop", "http://plain.test/*").says("http://plain.test/\\* never matches")
	p.awaitCertificate(node, "plain.test")
	if r, _, err := p.visit(node, "http://plain.test/"); err != nil || r.StatusCode != 308 {
		t.Errorf("a route with http:// gets %v, %v", r, err)
	}
	if _, err := os.Stat(filepath.Join(node.data, "acme", "shop.test")); err == nil {
		t.Error("a name that no Worker has is still kept")
	}
	node.Terminate(t)
}

// The nodes have no Workers, as in a Go program, and only port 443.
func TestHeldRestoreOrdersNothing(t *testing.T) {
	t.Parallel()
	p := newPublic(t, 0)
	p.ca.Point("*", "127.0.0.11")
	p.startNodes(1, "--acme-host", "a.test", "--web-redirect", "off")
	node := p.nodes[0]
	first := p.awaitCertificate(node, "a.test")
	node.Terminate(t)

	restored := filepath.Join(t.TempDir(), "new")
	cmdtest.Run(t, "restore", "--data", restored, "--survivors", node.data, "--hold").Want(t, 0)
	node.args = append(node.args, "--data", restored, "--acme-host", "b.test")
	p.launch(node)
	p.awaitDoctor("cannot order the certificate for b.test: the cluster is on hold")
	if !first.Equal(p.awaitCertificate(node, "a.test")) {
		t.Error("the restore has lost a certificate")
	}
	p.wantCount(acmetest.NewOrder, 1)
	p.does("resume", "--yes")
	p.awaitCertificate(node, "b.test")
	p.wantCount(acmetest.NewAccount, 1)
}

func TestFlagsOfHTTPS(t *testing.T) {
	p := newPublic(t, 0)
	acme, web := "--acme="+p.ca.URL, fmt.Sprint("--web=127.0.0.1:", p.secure)
	node := []string{"node", "--data", t.TempDir(), "--listen", "127.0.0.1:0"}
	for want, flags := range map[string][]string{
		"--acme needs --web":         {acme},
		"want the https:// URL":      {web, "--acme=false"},
		"needs an equals sign":       {web, "--acme", p.ca.URL},
		"need --acme":                {web, "--acme-host", "a.test"},
		"not a name of the public":   {web, acme, "--acme-host", "127.0.0.1"},
		"not the name of a host":     {web, acme, "--acme-host", "*.a.test"},
		"want an address":            {web, acme, "--acme-email", "ann"},
		"needs --acme or --web-tls":  {web, "--web-redirect", "127.0.0.1:0"},
		"dev orders no certificates": {web, acme, "--workers", "--workers-under", "dev"},
		"--console-host: ":           {"--console-host", "https://a.test"},
	} {
		cmdtest.Run(t, append(node, flags...)...).Want(t, 2, want)
	}

	certificate, key := acmetest.NewCertificate(t, "a.test")
	save(t, p.project, files{"fullchain.pem": string(certificate), "privkey.pem": string(key)})
	busy, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", p.plain))
	check(t, err)
	node = append(node, web, "--web-tls", p.project, "--http-tls", p.project, "--web-redirect",
		busy.Addr().String())
	cmdtest.Run(t, node...).Want(t, 1, "stop any other program", "--web-redirect")
	check(t, busy.Close())
	start(t, p.project, node...).wait("web port at")
	r, _, err := p.visit(&server{ip: "127.0.0.1"}, fmt.Sprint("http://a.test:", p.plain, "/x"))
	if err != nil || r.Header.Get("Location") != fmt.Sprint("https://a.test:", p.secure, "/x") {
		t.Errorf("with --web-tls alone, plain HTTP gets %v, %v", r, err)
	}
}
