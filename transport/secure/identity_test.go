package secure

import (
	"crypto/x509"
	"net/url"
	"testing"
)

// FuzzIdentity: an accepted identity is exactly what stands in the certificate. So two names that
// differ are never taken for the same one.
func FuzzIdentity(f *testing.F) {
	for _, s := range []string{"spiffe://shop/node/n1", "spiffe://a@shop/node/n1",
		"spiffe://shop:1/node/n1", "spiffe://shop/node/n1?x", "spiffe://shop/node/%6e1",
		"spiffe://shop/node/n1/", "spiffe://shop//node/n1", "https://shop/node/n1"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		u, err := url.Parse(s)
		if err != nil {
			return
		}
		id, err := identityOf(&x509.Certificate{URIs: []*url.URL{u}})
		if err == nil && id.String() != u.String() {
			t.Errorf("%q counts as %s", u, id)
		}
	})
}

// FuzzFiles: no contents make a parser panic, and a token is never empty.
func FuzzFiles(f *testing.F) {
	for _, s := range []string{"", "\ufeff", "0\x82", "node a spiffe://b/c # d\n",
		"-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE----------BEGIN PRIVATE KEY-----\n" +
			"MAA=\n-----END PRIVATE KEY-----"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		one := file{"f", b}
		_, _ = parsePair(one, one)
		_, _ = parseRoles(one)
		if got, err := parseToken([]file{one}); err == nil && got.secret == "" {
			t.Errorf("%q is an empty token", b)
		}
	})
}
