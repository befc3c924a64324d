package acmetest

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
)

// Options are those of a CA.
type Options struct {
	IP                string        // of the CA and its DNS server. Default 127.0.0.1.
	HTTPPort, TLSPort int           // at which it checks challenges. Default 80 and 443.
	Lifetime          time.Duration // of certificates, in whole seconds. Default 90 days.
}

// CA is a running Pebble. Its methods are safe for concurrent use.
type CA struct {
	*DNS
	URL string // of the directory, for --acme
	// TrustFile is for SSL_CERT_FILE. It has the certificate of the CA's own HTTPS, and the root of
	// the certificates that it issues. Roots has the same.
	TrustFile string
	Roots     *x509.CertPool

	pebble http.Handler
	turn   sync.Mutex // concurrent orders can deadlock Pebble, which takes its locks in two orders

	mu        sync.Mutex
	intercept func(http.ResponseWriter, *http.Request) bool
	requests  map[string]int // by the first segment of their path
}

// Start starts a CA, which stops when the test ends. It knows no name until [DNS.Point] adds one.
func Start(t testing.TB, o Options) *CA {
	t.Helper()
	// Pebble takes these only from the environment. t.Setenv would rule out parallel tests.
	check(t, os.Setenv("PEBBLE_VA_NOSLEEP", "1"))
	check(t, os.Setenv("PEBBLE_AUTHZREUSE", "0")) // so each order has a challenge
	check(t, os.Setenv("PEBBLE_WFE_NONCEREJECT", "0"))
	ip := cmp.Or(o.IP, "127.0.0.1")
	c := &CA{DNS: startDNS(t, ip), Roots: x509.NewCertPool(), requests: map[string]int{},
		TrustFile: filepath.Join(t.TempDir(), "pebble.pem")}

	quiet, store := log.New(io.Discard, "", 0), db.NewMemoryStore()
	signer := ca.New(quiet, store, "", "ecdsa", 0, 1,
		map[string]ca.Profile{"default": {ValidityPeriod: uint64(o.Lifetime / time.Second)}})
	checker := va.New(quiet, cmp.Or(o.HTTPPort, 80), cmp.Or(o.TLSPort, 443), false, c.Addr, store)
	front := wfe.New(quiet, store, checker, signer, []string{"pebble.test"}, false, false, 0, 0)
	c.pebble = front.Handler()

	ln, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	check(t, err)
	s := &httptest.Server{Listener: ln, TLS: signItself(t, ip),
		Config: &http.Server{Handler: http.HandlerFunc(c.serve), ErrorLog: quiet}}
	s.StartTLS()
	t.Cleanup(func() { s.Config.Close() }) // s.Close would wait for requests that a test holds
	c.URL = s.URL + wfe.DirectoryPath
	trusted := append(signer.GetRootCert(0).PEM(),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})...)
	c.Roots.AppendCertsFromPEM(trusted)
	check(t, os.WriteFile(c.TrustFile, trusted, 0o644))
	return c
}

func (c *CA) serve(w http.ResponseWriter, r *http.Request) {
	kind, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	c.mu.Lock()
	c.requests[kind]++
	intercept := c.intercept
	c.mu.Unlock()
	if intercept == nil || !intercept(w, r) {
		c.turn.Lock()
		defer c.turn.Unlock()
		c.pebble.ServeHTTP(boulderWords{w}, r)
	}
}

// boulderWords refuses a deactivated account as Let's Encrypt does. The text is that of lookupJWK
// in Boulder's wfe2, with the prefix that its handlers add.
type boulderWords struct{ http.ResponseWriter }

func (w boulderWords) Write(b []byte) (int, error) {
	_, err := w.ResponseWriter.Write(bytes.ReplaceAll(b, []byte("Account has been deactivated"),
		[]byte(`Unable to validate JWS :: Account is not valid, has status \"deactivated\"`)))
	return len(b), err
}

// The kinds of requests, which are the first segments of their paths.
const (
	Directory  = "dir"
	NewAccount = "sign-me-up"
	Account    = "my-account"
	Revoke     = "revoke-cert"
	NewOrder   = "order-plz"
	Finalize   = "finalize-order" // it asks for the certificate of an order that has passed
)

// Count returns how many requests of a kind have arrived.
func (c *CA) Count(kind string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.requests[kind]
}

// Intercept gives all requests to f first, which reports whether it has answered. nil ends that.
func (c *CA) Intercept(f func(http.ResponseWriter, *http.Request) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.intercept = f
}

// BeDown is for [CA.Intercept]. It closes the connection.
func BeDown(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) }

// LimitRate is for [CA.Intercept]. It refuses new orders as Let's Encrypt does.
func LimitRate(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path != "/"+NewOrder {
		return false
	}
	Refuse(w, http.StatusTooManyRequests, "rateLimited", "too many new orders")
	return true
}

// Refuse answers with a problem document.
func Refuse(w http.ResponseWriter, status int, problemType, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"type": "urn:ietf:params:acme:error:%s", "detail": %q}`, problemType, detail)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
