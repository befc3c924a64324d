package edge

import (
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringfence/ringfence/transport/web/location"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// Filter does for a web port what the edge does. It is safe for concurrent use.
type Filter struct {
	Proxies []netip.Prefix // the trusted ones
	// ProxyHeaders are the edge's headers that a trusted proxy may set.
	ProxyHeaders []string
	Logger       *slog.Logger
	// Database finds the location of an address. It may be nil.
	Database func(netip.Addr) location.Location

	logged, loggedUnnamed atomic.Bool
}

// CleanHeader returns a copy of the request's headers, as a Worker may see them. It sets those with
// the visitor's address and scheme, and drops the edge's others unless the sender may set them.
func (f *Filter) CleanHeader(r *http.Request) http.Header {
	h := make(http.Header, len(r.Header)+len(ownHeaders)+1) // the caller may add Host
	maps.Copy(h, r.Header)
	if f.isFromProxy(r) {
		f.dropUnnamed(h, r)
	} else {
		f.dropControlled(h, r)
	}

	visitor, scheme := findVisitor(r, f.Proxies), findScheme(r, f.Proxies)
	h["Cf-Connecting-Ip"] = []string{visitor}
	h["X-Real-Ip"] = []string{visitor}
	h["X-Forwarded-For"] = []string{visitor}
	h["X-Forwarded-Proto"] = []string{scheme}
	h["Cf-Visitor"] = []string{`{"scheme":"` + scheme + `"}`}
	if h["True-Client-Ip"] != nil { // most proxies pass the visitor's on
		h["True-Client-Ip"] = []string{visitor}
	}
	return h
}

// isFromProxy reports whether a trusted proxy vouches for a request. A Worker may share a proxy's
// address, and pass on a visitor's headers.
func (f *Filter) isFromProxy(r *http.Request) bool {
	return len(f.Proxies) > 0 && !origin.FromWorker(r) && isProxy(parseHop(findPeer(r)), f.Proxies)
}

// dropControlled removes the edge's headers. It logs only once, or visitors could fill the log.
func (f *Filter) dropControlled(h http.Header, r *http.Request) {
	var first string
	for name := range h {
		if isControlled(name) {
			delete(h, name)
			if first == "" || name < first {
				first = name
			}
		}
	}
	// No flag makes a Worker's request trusted, so the advice would not help.
	if first != "" && !origin.FromWorker(r) && !f.logged.Swap(true) {
		f.Logger.Warn("dropped a request header that only a trusted proxy may set; further ones "+
			"are not logged", "header", first[:min(len(first), 100)], "from", findPeer(r),
			"advice", "if the sender is your proxy, add its address to --trusted-proxies")
	}
}

// dropUnnamed removes the edge's headers that ProxyHeaders lacks. Most proxies pass on what they do
// not know, so a visitor could otherwise choose a country or a login.
func (f *Filter) dropUnnamed(h http.Header, r *http.Request) {
	for name := range h {
		isSame := func(named string) bool { return strings.EqualFold(named, name) }
		if !isControlled(name) || slices.ContainsFunc(f.ProxyHeaders, isSame) {
			continue
		}

		delete(h, name)
		if !slices.ContainsFunc(ownHeaders, isSame) && !f.loggedUnnamed.Swap(true) {
			f.Logger.Warn("dropped a request header that --proxy-headers does not name; further "+
				"ones are not logged", "header", name[:min(len(name), 100)], "from", findPeer(r),
				"advice", "name it only if your proxy sets or clears it in every request")
		}
	}
}

// ownHeaders are the headers that CleanHeader sets itself, so a Worker never misses them.
var ownHeaders = []string{"X-Real-Ip", "X-Forwarded-For", "X-Forwarded-Proto", "Cf-Visitor",
	"Cf-Connecting-Ip"}

// isControlled reports whether only the edge may set a header. Cloudflare keeps adding names
// that begin with CF-, so a list of them would fall behind. Those with X-CF- are applications' own,
// and clients of AI Gateway send those with CF-AIG-.
func isControlled(name string) bool {
	switch name = http.CanonicalHeaderKey(name); name {
	case "Cf-Access-Jwt-Assertion", "Cf-Access-Token", "Cf-Turnstile-Response":
		return false // tokens that the Worker verifies itself
	case "X-Real-Ip", "True-Client-Ip", "X-Forwarded-For", "X-Forwarded-Proto", "Cdn-Loop",
		"Exposed-Credential-Check", "Malicious-Uploads-Detection":
		return true
	}
	return strings.HasPrefix(name, "Cf-") && !strings.HasPrefix(name, "Cf-Aig-")
}
