//go:build slow

package serve

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func newHTTP2Port(t *testing.T) port {
	p := newPort(t, nil)
	p.Server = httptest.NewUnstartedServer(p.Config.Handler)
	p.EnableHTTP2 = true
	p.StartTLS()
	t.Cleanup(p.Close)
	return p
}

func TestUploadsWorkOverHTTP2(t *testing.T) {
	server := newHTTP2Port(t)
	text := strings.Repeat("abc", 1<<19) // more than the window of a stream
	for path, want := range map[string]string{"/mirror": text, "/skim": "", "/page": "<html>",
		"/stream": "abc"} {
		sized, unsized := strings.NewReader(text), io.MultiReader(strings.NewReader(text))
		for _, body := range []io.Reader{sized, unsized} {
			resp, err := server.Client().Post(server.URL+path, "text/plain", body)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if err != nil || string(got) != want || resp.ProtoMajor != 2 || resp.StatusCode != 200 {
				t.Errorf("%s: %s %s with %d bytes, %v", path, resp.Proto, resp.Status, len(got), err)
			}
		}
	}
}

func TestEchoSendsContinueOverHTTP2(t *testing.T) {
	p := newHTTP2Port(t)
	p.Client().Timeout = 20 * time.Second
	p.Client().Transport.(*http.Transport).ExpectContinueTimeout = time.Hour
	p.want(p.send("POST /mirror", bytes.NewReader(make([]byte, smallBody)), "Expect",
		"100-continue"), "200 65536 bytes")
}

func TestEarlyResponseHasNoLengthOverHTTP2(t *testing.T) {
	p := newHTTP2Port(t)
	p.want(p.send("POST /page", bytes.NewReader(make([]byte, 8<<20))), "200 [] <html>",
		"Content-Length")
	p.want(p.send("POST /page", strings.NewReader("abc")), "200 [6] <html>", "Content-Length")
}

// In HTTP/2, net/http would end the connection with all the visitor's later requests.
func TestOnlyHTTP1ClosesAfterAFailedBody(t *testing.T) {
	h := newPort(t, nil).Config.Handler
	for major, want := range map[int]string{1: "close", 2: ""} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/echo", strings.NewReader("a"))
		r.ProtoMajor, r.ContentLength = major, 2
		h.ServeHTTP(w, r)
		if w.Code != 400 || w.Header().Get("Connection") != want {
			t.Errorf("HTTP/%d: %d %v", major, w.Code, w.Header())
		}
	}
}
