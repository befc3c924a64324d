//go:build slow

package workerstest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// certifyLocalhost returns a directory for --web-tls, and a client that trusts its certificate.
func certifyLocalhost(t *testing.T) (dir string, _ *http.Client) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{DNSNames: []string{"localhost", "shop.localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	template.Subject.CommonName = "localhost"
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	public := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	dir = t.TempDir()
	save(t, dir, files{"tls.crt": string(public),
		"tls.key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))})
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "shop.localhost"}
	trust.RootCAs.AppendCertsFromPEM(public)
	return dir, &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}
}

// TestWranglerAsInTheManual runs the example of wrangler.md, over HTTPS.
func TestWranglerAsInTheManual(t *testing.T) {
	example := pagetest.FindPart(t, pagetest.Read(t, manual+"wrangler.md"), "example")
	commands := pagetest.FindAll(`npx wrangler (.*)`, example)
	create := pagetest.FindAll(`ringfence (.*)`, example)
	if len(commands) != 2 || len(create) != 1 {
		t.Fatalf("the example has the commands %q and %q", create, commands)
	}
	eachWrangler(t, func(t *testing.T, major string) {
		dir := t.TempDir()
		save(t, dir, files{"public/a.txt": "a", "wrangler.json": `{"name": "shop", "main": "w.js",
			"compatibility_date": "2026-01-01", "assets": {"directory": "public"}}`,
			"w.js": `export default { fetch: () => (console.log("a visit"), new Response()) }`})
		site, visitor := certifyLocalhost(t)
		c := startCluster(t, dir, 1, true, "slow", func(o *local.Options) {
			check(t, os.Link(filepath.Join(o.TLS, "../../ca.key"), filepath.Join(o.TLS, "ca.key")))
			o.Flags = append(o.Flags, "--console-host", "localhost", "--web-tls", site)
		})
		token := strings.TrimSpace(c.does(strings.Fields(create[0])...).out)
		w := c.openWrangler(t, major, "")
		w.env = []string{"NODE_EXTRA_CA_CERTS=" + filepath.Join(site, "tls.crt")}
		fill := strings.NewReplacer("=TOKEN", "="+token,
			"ops.example.com", strings.Replace(c.All[0].Web, "127.0.0.1", "localhost", 1))
		w.env = append(w.env, pagetest.FindAll(`export (.*)`, fill.Replace(example))...)
		w.does(commands[0]).says("Uploaded 1 file")
		tail := w.start(commands[1])
		tail.until("the tail shows a visit", func() bool {
			q, err := http.NewRequest("GET", "https://"+c.All[0].Web, nil)
			check(t, err)
			q.Host = "shop.localhost"
			r, err := visitor.Do(q)
			check(t, err)
			check(t, r.Body.Close())
			return strings.Contains(tail.output(), "a visit")
		})
	})
}
