package web

import (
	"bytes"
	"compress/gzip"
	"net/http/httptest"
	"os/exec"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/slowtest"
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

func TestScript(t *testing.T) {
	node, err := exec.LookPath("node")
	if err != nil {
		t.Skip("Node.js is not installed")
	}
	port := newPort(t, nil)
	if a := send(t, "GET", port.URL+"/v1/ringfence.js", ""); a.status != 200 ||
		a.body != string(ringfenceJS) ||
		a.header.Get("Content-Type") != "text/javascript; charset=utf-8" {
		t.Errorf("%d %v", a.status, a.header)
	}
	if out, err := exec.CommandContext(t.Context(), node, "testdata/script.mjs",
		port.URL).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestScriptConnect(t *testing.T) {
	slowtest.Only(t)
	node, err := exec.LookPath("node")
	if err != nil {
		t.Skip("Node.js is not installed")
	}
	h, err := NewHandler(Config{Client: new(client.Client), Open: true})
	if err != nil {
		t.Fatal(err)
	}
	h.(*handler).open, h.(*handler).sockets.every = new(hall).open, 200*time.Millisecond
	port := httptest.NewServer(h)
	defer port.Close()
	// Node 20 has WebSocket only with this flag, and later versions accept it.
	if out, err := exec.CommandContext(t.Context(), node, "--experimental-websocket",
		"testdata/connect.mjs", port.URL).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
