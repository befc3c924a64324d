package edge

import (
	"net/http"
	"net/netip"
	"testing"

	"github.com/ringfence/ringfence/transport/web/origin"
)

func TestOnlyTrustedProxiesNameTheVisitor(t *testing.T) {
	proxies := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
	for _, c := range []struct {
		peer   string
		hops   []string
		worker bool
		want   string
	}{
		{"10.0.0.1:5", nil, false, "10.0.0.1"},
		{"10.0.1.1:5", []string{"192.0.2.1"}, false, "10.0.1.1"},
		{"10.0.0.1:5", []string{"192.0.2.9, 192.0.2.1 ,10.0.0.2"}, false, "192.0.2.1"},
		{"10.0.0.1:5", []string{"192.0.2.9", "192.0.2.1:80"}, false, "192.0.2.1"},
		{"[::ffff:10.0.0.1]:5", []string{"[2001:DB8::1]:80"}, false, "2001:db8::1"},
		{"10.0.0.1:5", []string{"10.0.0.3"}, false, "10.0.0.3"},
		{"10.0.0.1:5", []string{"192.0.2.9, unknown"}, false, unknownVisitor},
		{"10.0.0.1:5", []string{"192.0.2.9"}, true, unknownVisitor},
	} {
		r := &http.Request{RemoteAddr: c.peer, Header: http.Header{"X-Forwarded-For": c.hops}}
		if c.worker {
			origin.MarkWorker(r.Header)
		}
		if got := findVisitor(r, proxies); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
