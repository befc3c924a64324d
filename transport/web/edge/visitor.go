package edge

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/transport/web/origin"
)

// unknownVisitor is the address that origin.HideLoopback gives a Worker.
const unknownVisitor = "192.0.0.8"

// findVisitor returns the value of CF-Connecting-IP. Workers limit and admit clients by it, so no
// client may choose it. Each proxy appends its peer to X-Forwarded-For, so the last address that is
// not a trusted proxy is the visitor's. The visitor may have made up the entries before it.
func findVisitor(r *http.Request, proxies []netip.Prefix) string {
	peer := findPeer(r)
	if len(proxies) == 0 || r.Header["X-Forwarded-For"] == nil || !isProxy(parseHop(peer), proxies) {
		return peer
	}
	if origin.FromWorker(r) { // it may share a proxy's address, and pass on a visitor's headers
		return unknownVisitor
	}
	for hops := strings.Join(r.Header["X-Forwarded-For"], ","); ; {
		comma := strings.LastIndexByte(hops, ',')
		switch a := parseHop(hops[comma+1:]); {
		case !a.IsValid():
			return unknownVisitor
		case comma < 0 || !isProxy(a, proxies):
			return a.String()
		}
		hops = hops[:comma]
	}
}

// findScheme returns the visitor's scheme: the last one in X-Forwarded-Proto if a trusted proxy has
// sent that, and otherwise the connection's.
func findScheme(r *http.Request, proxies []netip.Prefix) string {
	// A Worker's request through a local proxy has lost the proxy's address. If it lost its scheme
	// too, a site that redirects to HTTPS would do so forever.
	peer := findPeer(r)
	if len(proxies) > 0 && (peer == unknownVisitor || isProxy(parseHop(peer), proxies)) {
		said := strings.Join(r.Header["X-Forwarded-Proto"], ",")
		switch last := strings.TrimSpace(said[strings.LastIndexByte(said, ',')+1:]); {
		case strings.EqualFold(last, "https"):
			return "https"
		case strings.EqualFold(last, "http"):
			return "http"
		}
	}
	if r.TLS != nil {
		return "https"
	}
	return "http"
}

func findPeer(r *http.Request) string {
	if peer, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		return peer
	}
	return r.RemoteAddr
}

func isProxy(a netip.Addr, proxies []netip.Prefix) bool {
	return slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// parseHop returns the zero Addr if text is no address. Some proxies add the port.
func parseHop(text string) netip.Addr {
	text = strings.TrimSpace(text)
	if host, _, err := net.SplitHostPort(text); err == nil {
		text = host
	}
	a, _ := netip.ParseAddr(strings.Trim(text, "[]"))
	return a.Unmap().WithZone("")
}
