package httpport

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ringfence/ringfence/transport/web/origin"
)

// TestGuard: without a token only this machine may ask, and no page of another site.
func TestGuard(t *testing.T) {
	pages, err := origin.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		remote, host, header, value string
		want                        bool
	}{
		{"127.0.0.1:5", "localhost:7422", "", "", true},
		{"[::1]:5", "[::1]:7422", "Origin", "http://[::1]:7422", true},
		{"10.0.0.1:5", "localhost:7422", "", "", false},
		{"127.0.0.1:5", "evil.example:7422", "", "", false},
		{"127.0.0.1:5", "localhost:7422", "Origin", "http://evil.example", false},
		{"127.0.0.1:5", "localhost:7422", "X-Forwarded-For", "127.0.0.1", false},
		{"127.0.0.1:5", "localhost:7422", "Sec-Fetch-Site", "cross-site", false},
	} {
		r := httptest.NewRequest("POST", "/v1/admin/delete", nil)
		r.RemoteAddr, r.Host = c.remote, c.host
		if c.header != "" {
			r.Header.Set(c.header, c.value)
		}
		g := guard{pages: pages}
		if _, err := g.admit(r); (err == nil) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// TestConsoleGuard: a caller that may type the token gets the page that asks for it.
func TestConsoleGuard(t *testing.T) {
	pages, err := origin.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		remote, host, token string
		want                int
	}{
		{"127.0.0.1:5", "localhost:7422", "", 200},
		{"10.0.0.1:5", "10.0.0.2:7422", "", 403},
		{"127.0.0.1:5", "evil.example:7422", "", 403},
		{"10.0.0.1:5", "10.0.0.2:7422", "secret", 200},
	} {
		r := httptest.NewRequest("GET", "/ui/", nil)
		r.RemoteAddr, r.Host = c.remote, c.host
		w := httptest.NewRecorder()
		g := guard{token: c.token, pages: pages}
		g.protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%+v: %d", c, w.Code)
		}
	}
}
