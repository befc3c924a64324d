package web

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

func TestScriptIsSmall(t *testing.T) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := z.Write(ringfenceJS); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if b.Len() >= 6<<10 {
		t.Errorf("ringfence.js has %d bytes in gzip", b.Len())
	}
}

// runNode runs Node.js, and fails the test if that fails.
func runNode(t *testing.T, args ...string) {
	t.Helper()
	node, err := exec.LookPath("node")
	if err != nil {
		t.Skip("Node.js is not installed")
	}
	if out, err := exec.CommandContext(t.Context(), node, args...).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// The script calls under a path prefix, through a proxy that decodes and tidies paths as nginx does.
func TestScript(t *testing.T) {
	port := newPort(t, nil).Config.Handler
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path, r.URL.RawPath = strings.TrimPrefix(path.Clean(r.URL.Path), "/objects"), ""
		port.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	runNode(t, "testdata/script.mjs", proxy.URL+"/objects")
}

func TestScriptIsExactOrThrows(t *testing.T) {
	slowtest.Only(t)
	runNode(t, "testdata/values.mjs")
}

func TestScriptConnectsAlikeWithAndWithoutLine(t *testing.T) {
	slowtest.Only(t)
	runNode(t, "testdata/lines.mjs")
}

// An import cannot send a token, nor cookies to another origin.
func TestScriptNeedsNoLogin(t *testing.T) {
	const page = "https://shop.example.com"
	port := newPort(t, func(c *Config) { c.Open, c.Origins = false, []string{page} })
	for path, f := range scriptFiles {
		a := send(t, "GET", port.URL+path, "", "Origin: "+page)
		if a.status != 200 || a.body != string(f.body) ||
			a.header.Get("Content-Type") != f.contentType ||
			a.header.Get("Access-Control-Allow-Origin") != page {
			t.Errorf("%s: %d %v", path, a.status, a.header)
		}
	}
	if a := send(t, "GET", port.URL+"/v1/openapi.json", ""); a.status != 401 {
		t.Errorf("the description of the classes has status %d without a login", a.status)
	}
}

func TestScriptConnect(t *testing.T) {
	slowtest.Only(t)
	h, err := NewHandler(Config{Client: new(client.Client), Open: true})
	if err != nil {
		t.Fatal(err)
	}
	h.(*handler).open, h.(*handler).sockets.every = new(hall).open, 200*time.Millisecond
	port := httptest.NewServer(h)
	defer port.Close()
	// Node 20 has WebSocket only with this flag, and later versions accept it.
	runNode(t, "--experimental-websocket", "testdata/connect.mjs", port.URL)
}
