package edge

import (
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/netip"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/transport/web/location"
	"github.com/ringfence/ringfence/transport/web/origin"
)

const proxy, stranger = "10.0.0.1", "198.51.100.7"

var (
	proxies = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
	discard = slog.New(slog.DiscardHandler)
)

// newRequest takes names and values in turn, and leaves the names' case alone.
func newRequest(peer string, secure bool, header ...string) *http.Request {
	r := &http.Request{RemoteAddr: peer + ":5", Header: http.Header{}}
	if secure {
		r.TLS = new(tls.ConnectionState)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header[header[i]] = append(r.Header[header[i]], header[i+1])
	}
	return r
}

func buildOwnHeaders(visitor, scheme string) http.Header {
	return http.Header{"Cf-Connecting-Ip": {visitor}, "X-Real-Ip": {visitor},
		"X-Forwarded-For": {visitor}, "X-Forwarded-Proto": {scheme},
		"Cf-Visitor": {`{"scheme":"` + scheme + `"}`}}
}

func TestVisitorsCannotChooseTheEdgesHeaders(t *testing.T) {
	for _, name := range []string{"X-Real-Ip", "x-real-ip", "X-Forwarded-For", "X-Forwarded-Proto",
		"True-Client-Ip", "Cf-Connecting-Ip", "CF-IPCOUNTRY", "cf-ray", "Cf-Visitor", "Cf-Worker",
		"Cf-Access-Authenticated-User-Email", "Cf-Access-Client-Id", "Cf-Cert-Verified",
		"Cdn-Loop", "Exposed-Credential-Check", "Malicious-Uploads-Detection"} {
		for f, scheme := range map[*Filter]string{{Logger: discard}: "https",
			{Logger: discard}: "http", {Proxies: proxies, Logger: discard}: "http"} {
			r := newRequest(stranger, scheme == "https", name, "192.0.2.9", name, "https")
			if got := f.CleanHeader(r); !reflect.DeepEqual(got, buildOwnHeaders(stranger, scheme)) {
				t.Errorf("%s over %s: got %v", name, scheme, got)
			}
			if len(r.Header) != 1 {
				t.Errorf("the request itself has changed: %v", r.Header)
			}
		}
	}
}

func TestTokensAndOrdinaryHeadersPass(t *testing.T) {
	for _, name := range []string{"Cf-Access-Jwt-Assertion", "Cf-Access-Token", "Cookie", "Cfg",
		"Cf-Turnstile-Response", "Cloudflare-Workers-Version-Key", "X-Cf-Signature",
		"Cf-Aig-Authorization"} {
		f := Filter{} // a line in the log would panic
		if f.CleanHeader(newRequest(stranger, true, name, "x")).Get(name) != "x" {
			t.Errorf("%s is lost", name)
		}
	}
}

func TestTrustedProxiesSetTheEdgesHeaders(t *testing.T) {
	f := Filter{Proxies: proxies, ProxyHeaders: []string{"CF-IPCountry", "True-Client-IP"}}
	r := newRequest(proxy, false, "Cf-Ipcountry", "DE", "X-Real-Ip", "192.0.2.9",
		"True-Client-Ip", "192.0.2.9", "X-Forwarded-For", "192.0.2.9, 192.0.2.1",
		"X-Forwarded-Proto", "http", "X-Forwarded-Proto", "HTTPS")
	want := buildOwnHeaders("192.0.2.1", "https")
	want["Cf-Ipcountry"], want["True-Client-Ip"] = []string{"DE"}, []string{"192.0.2.1"}
	if got := f.CleanHeader(r); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v", got)
	}

	origin.MarkWorker(r.Header) // it may pass on a visitor's headers
	want = buildOwnHeaders(unknownVisitor, "https")
	origin.MarkWorker(want)
	for _, peer := range []string{proxy, unknownVisitor} {
		r.RemoteAddr = peer + ":5"
		if got := f.CleanHeader(r); !reflect.DeepEqual(got, want) {
			t.Errorf("a Worker at %s: got %v", peer, got)
		}
	}
}

func TestOnlyTheFirstDroppedHeaderIsLogged(t *testing.T) {
	var log strings.Builder
	f := Filter{Logger: slog.New(slog.NewTextHandler(&log, nil))}
	f.CleanHeader(newRequest(proxy, true, "Cf-Access-Client-Secret", "hush"))
	f.CleanHeader(newRequest(proxy, true, "Cf-Ray", "1"))
	want := regexp.MustCompile(`^.*Cf-Access-Client-Secret from=10.0.0.1 .*--trusted-proxies"\n$`)
	if got := log.String(); !want.MatchString(got) || strings.Contains(got, "hush") {
		t.Errorf("got %q", got)
	}
}

func TestProxiesSetOnlyTheNamedHeaders(t *testing.T) {
	for country, names := range map[string][]string{"": nil, "DE": {"CF-IPCountry"}} {
		f := Filter{Proxies: proxies, ProxyHeaders: names}
		own := []string{"X-Forwarded-For", "192.0.2.1", "X-Forwarded-Proto", "https"}
		f.CleanHeader(newRequest(proxy, false, own...)) // a line in the log would panic

		f.Logger = discard
		r := newRequest(proxy, false, append(own, "Cf-Ipcountry", "DE", "cf-ray", "1",
			"True-Client-Ip", "a", "Cf-Access-Authenticated-User-Email", "b")...)
		want := buildOwnHeaders("192.0.2.1", "https")
		if country != "" {
			want.Set("Cf-Ipcountry", country)
		}
		got := f.CleanHeader(r)
		if !reflect.DeepEqual(got, want) || f.Locate(r, got).Country != country {
			t.Errorf("%q: got %v", names, got)
		}

		f.Proxies = nil
		if got := f.CleanHeader(r); !reflect.DeepEqual(got, buildOwnHeaders(proxy, "http")) {
			t.Errorf("%q, from a peer that is not trusted: got %v", names, got)
		}
	}
}

func TestRequestCFHasOnlyWhatThePortHasSeen(t *testing.T) {
	secure := newRequest(stranger, true, "X-Forwarded-For", "192.0.2.1", "Accept-Encoding", `"br`)
	secure.ProtoMajor, secure.TLS.Version = 2, tls.VersionTLS13
	secure.TLS.CipherSuite = tls.TLS_AES_128_GCM_SHA256
	const want = `{"httpProtocol":"HTTP/2","tlsVersion":"TLSv1.3",` +
		`"tlsCipher":"AEAD-AES128-GCM-SHA256","clientAcceptEncoding":"\"br"}`
	known := Filter{Proxies: proxies}
	if got := known.DescribeConnection(secure); got != want {
		t.Errorf("got %s", got)
	}
	if got := known.DescribeConnection(newRequest(proxy, true)); got != "" {
		t.Errorf("behind a proxy: %s", got)
	}
}

func TestVisitorsCannotChooseTheirLocation(t *testing.T) {
	database := func(a netip.Addr) location.Location {
		return location.Location{Country: map[string]string{stranger: "NZ"}[a.String()]}
	}
	claim := []string{"Cf-Ipcountry", "DE", "Cf-Ipcity", `"x`, "Cf-Connecting-Ip", "192.0.2.1"}
	named := []string{"CF-IPCountry", "CF-IPCity"}
	fromWorker := newRequest(proxy, false, claim...)
	origin.MarkWorker(fromWorker.Header)

	for _, c := range []struct {
		name   string
		filter *Filter
		r      *http.Request
		want   string
	}{
		{"a plain port", &Filter{}, newRequest(stranger, false, claim...), ""},
		{"a stranger", &Filter{Proxies: proxies, ProxyHeaders: named},
			newRequest(stranger, false, claim...), ""},
		{"a Worker", &Filter{Proxies: proxies, ProxyHeaders: named}, fromWorker, ""},
		{"a proxy without --proxy-headers", &Filter{Proxies: proxies},
			newRequest(proxy, false, claim...), ""},
		{"a proxy", &Filter{Proxies: proxies, ProxyHeaders: named},
			newRequest(proxy, false, claim...),
			`{"country":"DE","city":"\"x","isEUCountry":"1"}`},
		{"a proxy that appends", &Filter{Proxies: proxies, ProxyHeaders: named},
			newRequest(proxy, false, append(claim, "Cf-Ipcountry", "NZ")...), ""},
		{"a proxy that joins", &Filter{Proxies: proxies, ProxyHeaders: named},
			newRequest(proxy, false, "Cf-Ipcountry", "DE, NZ"), ""},
		{"a database", &Filter{Database: database},
			newRequest(stranger, false, append(claim, "X-Forwarded-For", "192.0.2.1")...),
			`{"country":"NZ"}`},
		{"a database behind a proxy", &Filter{Proxies: proxies, Database: database},
			newRequest(proxy, false, append(claim, "X-Forwarded-For", "192.0.2.1, "+stranger)...),
			`{"country":"NZ"}`},
	} {
		c.filter.Logger = discard
		h := c.filter.CleanHeader(c.r)
		if got := c.filter.Locate(c.r, h).AddTo(""); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
		if c.filter.Database != nil && (h.Get("Cf-Ipcountry") != "NZ" || h["Cf-Ipcity"] != nil) {
			t.Errorf("%s: the headers are %v", c.name, h)
		}
	}
}
