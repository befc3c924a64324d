package acme

import (
	"bytes"
	"context"
	"crypto"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/ringfence/ringfence/cmd/internal/e2e/acmetest"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/web"
)

// port is a web port with a Manager, a vault in memory and a CA.
type port struct {
	*Manager
	t     *testing.T
	ca    *acmetest.CA
	vault *memory
	sites atomic.Pointer[plan.Sites]
	open  atomic.Value // the port, 80 or 443, at which probes arrive
}

func startPort(t *testing.T, lifetime time.Duration) *port {
	t.Parallel()
	var listeners [2]net.Listener
	for i := range listeners {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		listeners[i] = ln
		if err != nil {
			t.Fatal(err)
		}
	}
	addr, log := listeners[0].Addr().(*net.TCPAddr), slog.New(slog.DiscardHandler)
	p := &port{t: t, vault: newMemory(), ca: acmetest.Start(t, acmetest.Options{Lifetime: lifetime,
		TLSPort: addr.Port, HTTPPort: listeners[1].Addr().(*net.TCPAddr).Port})}
	p.ca.Point("*", "127.0.0.1")
	p.Manager = New(Config{Directory: p.ca.URL, Email: "ops@example.com", Sites: p.sites.Load,
		Copies: filepath.Join(t.TempDir(), "acme"), Addr: addr, HasPlainPort: true, Logger: log,
		roots: p.ca.Roots, dial: func(ctx context.Context, to string) (net.Conn, error) {
			_, asked, _ := net.SplitHostPort(to)
			if asked != p.open.Load() {
				return nil, os.ErrNotExist
			}
			ln := listeners[slices.Index([]string{"443", "80"}, asked)]
			return new(net.Dialer).DialContext(ctx, "tcp", ln.Addr().String())
		}})
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.AnswerChallenge(w, r)
	})
	var wg sync.WaitGroup
	ctx := t.Context()
	wg.Go(func() { p.run(ctx, p.vault) })
	for i, c := range []*tls.Config{p.TLSConfig(), nil} {
		wg.Go(func() { _ = web.Serve(ctx, listeners[i], c, answer, time.Second, log) })
	}
	t.Cleanup(wg.Wait)
	return p
}

// deploy serves the names. No two tests may have the same, because certmagic has one table of
// challenges for the whole process.
func (p *port) deploy(names ...string) {
	s := &plan.Sites{Hosts: map[string]uint64{}}
	for _, name := range names {
		s.Hosts[name] = 1
	}
	p.sites.Store(s)
}

func (p *port) await(what string, cond func() bool) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	for !cond() {
		if sleep.For(ctx, 20*time.Millisecond) != nil {
			p.t.Fatalf("it never happens that %s: %v", what, p.States())
		}
	}
}

func (p *port) has(name string) bool {
	pair, _ := p.findCertificate(name)
	return pair != nil
}

func (p *port) awaitTrouble(text string) {
	p.t.Helper()
	p.await(text, func() bool {
		return slices.ContainsFunc(p.States(),
			func(s secure.State) bool { return strings.Contains(s.Name+": "+s.Failed, text) })
	})
}

func TestFailingNameDelaysNoOther(t *testing.T) {
	p := startPort(t, 0)
	p.ca.Point("bad.test", "")
	p.deploy("bad.test", "good.test")
	if pair, awaited := p.findCertificate("good.test"); pair == nil && !awaited {
		t.Error("a handshake right after the deployment does not wait")
	}
	p.await("it is served", func() bool { return p.has("good.test") })
	p.awaitTrouble("bad.test: the CA does not reach this cluster")
	for _, name := range []string{"bad.test", "stranger.test"} {
		if _, awaited := p.findCertificate(name); awaited {
			t.Errorf("a handshake for %s waits in vain", name)
		}
	}
	if n := p.ca.Count(acmetest.NewAccount); n != 1 {
		t.Errorf("got %d accounts", n)
	}
}

func TestFewOfManyFailuresAreNamed(t *testing.T) {
	m := New(Config{})
	for i := range 1000 {
		name := fmt.Sprintf("n%d.test", i)
		m.hosts[name] = &host{name: name, record: new(record).addFailure(os.ErrClosed, noSign)}
	}
	if all := m.States(); len(all) != maxNamed+1 || all[maxNamed].Name != "other names (990)" {
		t.Errorf("got %v", all)
	}
}

func TestCertificateIsStoredBeforeItIsServed(t *testing.T) {
	p := startPort(t, 0)
	watch := func(key string) {
		if strings.HasPrefix(key, sitesPrefix) && p.has("stored.test") {
			t.Error("a stop would now lose a certificate that visitors have seen")
		}
	}
	p.vault.beforePut.Store(&watch)

	p.deploy("stored.test")
	p.await("it is stored and served", func() bool {
		keys, _ := p.vault.List(t.Context(), sitesPrefix)
		return p.has("stored.test") && len(keys) == 1
	})
}

func TestCertificateOutlivesAnOutageOfTheVault(t *testing.T) {
	p := startPort(t, 0)
	p.ca.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, acmetest.Finalize) {
			p.vault.down.Store(true)
		}
		return false
	})
	p.deploy("outage.test")
	p.await("it is served", func() bool { return p.has("outage.test") })
	p.deploy("outage.test", "b.outage.test")
	p.awaitTrouble("b.outage.test: the cluster cannot store it: no majority")
	p.ca.Intercept(nil)
	p.vault.down.Store(false)
	p.await("both are stored", func() bool {
		keys, _ := p.vault.List(t.Context(), "sites/")
		return len(keys) == 2
	})
	if n := p.ca.Count(acmetest.Finalize); n != 2 {
		t.Errorf("%d certificates were issued for two names", n)
	}

	broken := filepath.Join(p.cfg.Copies, "broken.test")
	if err := os.WriteFile(broken, []byte("-----BEGIN"), 0o600); err != nil {
		t.Fatal(err)
	}
	hello := &tls.ClientHelloInfo{ServerName: "Outage.test"}
	if _, err := New(p.cfg).TLSConfig().GetCertificate(hello); err != nil {
		t.Errorf("after a restart: %v", err)
	}
	if _, err := os.Stat(broken); err == nil {
		t.Error("a damaged copy stays")
	}
}

func TestVaultThatRefusesWritesIsReported(t *testing.T) {
	p := startPort(t, 0)
	p.vault.full.Store(true)
	p.deploy("full.test")
	p.awaitTrouble("full.test: the cluster cannot store it: the disk is full")
	p.vault.full.Store(false)
	p.await("it is served", func() bool { return p.has("full.test") })
}

func TestDroppedNameIsNotRenewed(t *testing.T) {
	slowtest.Only(t)
	p := startPort(t, 3*time.Second)
	p.deploy("dropped.test")
	p.await("it is served", func() bool { return p.has("dropped.test") })
	p.deploy("kept.test")
	p.await("its record is discarded", func() bool {
		p.discardRecords(t.Context())
		keys, _ := p.vault.List(t.Context(), "sites/")
		return len(keys) == 1 && strings.HasSuffix(keys[0], "/kept.test")
	})
	p.ca.Intercept(acmetest.LimitRate)
	p.awaitTrouble("kept.test: the CA's rate limit is reached")
	if p.has("dropped.test") || !p.has("kept.test") {
		t.Error("the wrong name is served")
	}
	p.ca.Intercept(nil)
	p.await("the renewal succeeds", func() bool { return p.States()[0].Failed == "" })
}

func TestProbeFindsThatDNSHasMoved(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for _, open := range []string{"80", "443"} {
		t.Run(open, func(t *testing.T) {
			p, name := startPort(t, 0), "moved"+open+".test"
			p.ca.Point(name, "")
			p.deploy(name)
			p.awaitTrouble(name + ": the CA does not reach this cluster")

			p.ca.Point(name, "127.0.0.1")
			p.open.Store(open)
			p.await("it is served, without a visitor", func() bool {
				served, _ := p.ListNames()
				return served == name
			})
		})
	}
}

func TestOrderIsRepeatedWhenTheCASays(t *testing.T) {
	p := startPort(t, 0)
	p.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		w.Header().Set("Retry-After", "1")
		return acmetest.LimitRate(w, r)
	})
	p.deploy("limited.test")
	p.awaitTrouble("limited.test: the CA's rate limit is reached")
	p.ca.Intercept(nil)
	p.await("it is served", func() bool { return p.has("limited.test") })
}

func TestRevokedCertificateIsReplaced(t *testing.T) {
	p := startPort(t, 0)
	var once sync.Once
	p.ca.Intercept(func(w http.ResponseWriter, r *http.Request) (answered bool) {
		if strings.Contains(r.URL.Path, "renewalInfo") && p.has("revoked.test") {
			once.Do(func() {
				w.Header().Set("Content-Type", "application/json")
				fmt.Fprint(w, `{"suggestedWindow":
					{"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}}`)
				answered = true
			})
		}
		return answered
	})
	p.deploy("revoked.test")
	p.await("a second one is issued", func() bool { return p.ca.Count(acmetest.Finalize) == 2 })
}

func TestRekeyReplacesAndRevokesAllKeys(t *testing.T) {
	slowtest.Only(t)
	p := startPort(t, 0)
	p.deploy("stolen.test")
	p.await("it is stored", func() bool {
		keys, _ := p.vault.List(t.Context(), sitesPrefix)
		return len(keys) == 1
	})
	old, _ := p.findCertificate("stolen.test")

	p.vault.mu.Lock()
	backup := maps.Clone(p.vault.entries)
	p.vault.mu.Unlock()

	var names []string
	left, err := rekey(t.Context(), p.vault, func(name string) { names = append(names, name) })
	if now, _ := p.findCertificate("stolen.test"); err != nil || len(left) > 0 || len(names) != 1 ||
		bytes.Equal(now.Leaf.RawSubjectPublicKeyInfo, old.Leaf.RawSubjectPublicKeyInfo) {
		t.Fatalf("it has replaced %v and left %v: %v", names, left, err)
	}

	p.await("only a new account is stored", func() bool {
		keys, _ := p.vault.List(t.Context(), storagePrefix)
		isOld := func(key string) bool { return !strings.Contains(key, "#") }
		return len(keys) == 2 && !slices.ContainsFunc(keys, isOld)
	})
	err = p.newClient().RevokeCertificate(t.Context(), protocol.Account{}, old.Leaf,
		old.PrivateKey.(crypto.Signer), protocol.ReasonKeyCompromise)
	if !strings.Contains(fmt.Sprint(err), "alreadyRevoked") {
		t.Errorf("a second revocation gets %v", err)
	}

	// A restore brings the deactivated account back.
	p.vault.mu.Lock()
	p.vault.entries = backup
	p.vault.mu.Unlock()
	p.mu.Lock()
	p.generation = ""
	clear(p.hosts)
	p.mu.Unlock()
	p.deploy("stolen.test", "later.stolen.test")
	p.await("all keys are new", func() bool {
		now, _ := p.findCertificate("stolen.test")
		return p.has("later.stolen.test") && now != nil && !now.Leaf.Equal(old.Leaf)
	})
}
