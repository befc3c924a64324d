package edge

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/ringfence/ringfence/transport/web/location"
)

// DescribeConnection returns request.cf as JSON, or "" for an empty one. It has only what the port
// has seen for itself. Behind a proxy that is nothing, because the connection is not the visitor's.
func (f *Filter) DescribeConnection(r *http.Request) string {
	if len(f.Proxies) > 0 && isProxy(parseHop(findPeer(r)), f.Proxies) {
		return ""
	}
	// net/http has checked the protocol's name, and the others are ours. None needs escapes.
	protocol := r.Proto
	version := ""
	cipher := ""
	accepts := ""
	if r.ProtoMajor == 2 {
		protocol = "HTTP/2"
	}
	if r.TLS != nil {
		version, cipher = tlsVersions[r.TLS.Version], ciphers[r.TLS.CipherSuite]
	}
	if lines := r.Header["Accept-Encoding"]; lines != nil {
		text, _ := json.Marshal(strings.Join(lines, ", ")) // a string cannot fail
		accepts = `,"clientAcceptEncoding":` + string(text)
	}
	return `{"httpProtocol":"` + protocol + `","tlsVersion":"` + version + `","tlsCipher":"` +
		cipher + `"` + accepts + `}`
}

var tlsVersions = map[uint16]string{tls.VersionTLS10: "TLSv1", tls.VersionTLS11: "TLSv1.1",
	tls.VersionTLS12: "TLSv1.2", tls.VersionTLS13: "TLSv1.3"}

// ciphers has Go's default suites under Cloudflare's names.
var ciphers = map[uint16]string{
	tls.TLS_AES_128_GCM_SHA256:                        "AEAD-AES128-GCM-SHA256",
	tls.TLS_AES_256_GCM_SHA384:                        "AEAD-AES256-GCM-SHA384",
	tls.TLS_CHACHA20_POLY1305_SHA256:                  "AEAD-CHACHA20-POLY1305-SHA256",
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256:       "ECDHE-ECDSA-AES128-GCM-SHA256",
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384:       "ECDHE-ECDSA-AES256-GCM-SHA384",
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: "ECDHE-ECDSA-CHACHA20-POLY1305",
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA:          "ECDHE-ECDSA-AES128-SHA",
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA:          "ECDHE-ECDSA-AES256-SHA",
	tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256:         "ECDHE-RSA-AES128-GCM-SHA256",
	tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384:         "ECDHE-RSA-AES256-GCM-SHA384",
	tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256:   "ECDHE-RSA-CHACHA20-POLY1305",
	tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA:            "ECDHE-RSA-AES128-SHA",
	tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA:            "ECDHE-RSA-AES256-SHA",
}

// Locate returns the visitor's location. cleaned is the result of CleanHeader.
//
// A database comes first, and then replaces the headers of a location. Those count only from a
// trusted proxy.
func (f *Filter) Locate(r *http.Request, cleaned http.Header) location.Location {
	if f.Database != nil {
		l := f.Database(parseHop(cleaned.Get("Cf-Connecting-Ip")))
		l.SetHeader(cleaned)
		return l
	}
	if !f.isFromProxy(r) {
		return location.Location{}
	}
	return location.FromHeader(cleaned)
}
