//go:build slow

package nodecmd

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRedirectLeadsToTheWebPort(t *testing.T) {
	for _, c := range []struct {
		host, target  string
		plain, secure int
		want          string
	}{
		{"a.test", "/a%2Fb?c=d", 80, 443, "https://a.test/a%2Fb?c=d"},
		{"a.test:80", "//b.test/", 80, 443, "https://a.test//b.test/"},
		{"a.test", "/", 80, 8443, "https://a.test:8443/"},
		{"a.test:8080", "/", 8080, 8443, "https://a.test:8443/"},
		{"a.test", "/", 8080, 8443, "https://a.test/"}, // both ports are forwarded
		{"[::1]", "/", 80, 443, "https://[::1]/"},
		{"", "/", 80, 443, ""},
	} {
		r := httptest.NewRequest(http.MethodGet, c.target, nil)
		r.Host = c.host
		if got := findSecureURL(r, c.plain, c.secure); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
