//go:build slow

package serve

import (
	"net/netip"
	"testing"
)

func TestOnlyTrustedProxiesSetTheSchemeAndTheCountry(t *testing.T) {
	for proxy, want := range map[string]string{
		"127.0.0.0/8": `200 "https: 192.0.2.1 DE"`, "10.0.0.0/8": `200 "http: 127.0.0.1 null"`} {
		t.Run(proxy, func(t *testing.T) {
			p := newPort(t, func(c *Config) {
				c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix(proxy)}
				c.ProxyHeaders = []string{"CF-IPCountry"}
			})
			p.want(p.send("GET /visitor", nil, "X-Forwarded-Proto", "https", "cf-ipcountry", "DE",
				"X-Forwarded-For", "192.0.2.1", "X-Real-IP", "192.0.2.9"), want)
		})
	}
}
