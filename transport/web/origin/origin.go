package origin

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/transport/peercred"
)

// Rules say which pages may use a port. Its own pages always may.
type Rules struct {
	// AnyUser makes the requests of all users of this machine local.
	AnyUser bool

	others []string
	cross  *http.CrossOriginProtection
}

// New returns rules that also allow the given origins, such as https://shop.example.com. Capitals
// and a default port do not matter. It refuses an origin that no browser can send.
func New(others []string) (*Rules, error) {
	p := &Rules{cross: http.NewCrossOriginProtection()}
	for _, given := range others {
		o, err := normalize(given)
		if err == nil {
			err = p.cross.AddTrustedOrigin(o)
		}
		if err != nil {
			if i := strings.LastIndexByte(given, '@'); i >= 0 {
				given = "…" + given[i:] // it may have a password
			}
			return nil, fmt.Errorf("cannot allow the origin %q: %w; write it like "+
				"https://shop.example.com", given, err)
		}
		p.others = append(p.others, o)
	}
	return p, nil
}

// Check returns an error if a browser sent the request from an origin that is not allowed. Its text
// has the cause and the remedy.
func (p *Rules) Check(r *http.Request) error {
	if p.cross.Check(r) == nil {
		return nil
	}
	const remedy = "allow its origin with --web-origin"
	page := r.Header.Get("Origin")
	if r.Header.Get("Sec-Fetch-Site") != "" {
		return fmt.Errorf("the page at %.200q may not call this port: %s", page, remedy)
	}
	// Browsers omit that header for WebSockets and without TLS. Then Origin is compared with Host.
	return fmt.Errorf("the page at %.200q may not call this port: the request is for %.200q; a "+
		"proxy must forward the Host header with its port; "+
		"for a page of another origin, %s", page, r.Host, remedy)
}

// showsProxy reports whether a request has a sign of a proxy. nginx adds no header unless it is
// told to, but then speaks HTTP/1.0. A proxy with HTTP/1.1 and no header cannot be told from a
// local program.
func showsProxy(r *http.Request) bool {
	for name := range r.Header {
		if name == "Via" || strings.Contains(name, "Forwarded") || strings.HasSuffix(name, "-Ip") {
			return true
		}
	}
	return !r.ProtoAtLeast(1, 1)
}

// ErrRemote is the error for a request that may come from another machine.
var ErrRemote = errors.New("the request may come from another machine")

// FromHere reports whether a request counts as local.
func (p *Rules) FromHere(r *http.Request) bool { return p.CheckLocal(r) == nil }

// CheckLocal returns why a request does not count as local: ErrRemote, or an error of package
// peercred if its sender is neither the user of this process nor root.
func (p *Rules) CheckLocal(r *http.Request) error {
	if !p.fromThisMachine(r) {
		return ErrRemote
	}
	if p.AnyUser {
		return nil
	}
	return peercred.CheckRequest(r)
}

// fromThisMachine is false for a request that shows a proxy, because a local proxy may relay it
// from anywhere. The Origin, if any, must be allowed or have a local host name. Otherwise a foreign
// page could point its own name at this machine (DNS rebinding), and the browser would treat the
// port as same-origin.
func (p *Rules) fromThisMachine(r *http.Request) bool {
	if showsProxy(r) {
		return false
	}
	at, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !at.Addr().Unmap().IsLoopback() {
		return false
	}
	o := r.Header.Get("Origin")
	if o == "" || slices.Contains(p.others, o) {
		return true
	}
	u, err := url.Parse(o)
	return err == nil && IsLocal(u.Hostname())
}

// IsLocal reports whether a host's name can only mean this machine.
func IsLocal(host string) bool {
	host = strings.ToLower(host)
	ip := net.ParseIP(host)
	return host == "localhost" || strings.HasSuffix(host, ".localhost") ||
		ip != nil && ip.IsLoopback()
}

// AnswerPreflight sets the CORS headers for allowed origins. If r is a preflight request from one,
// it also responds and returns true.
func (p *Rules) AnswerPreflight(w http.ResponseWriter, r *http.Request) bool {
	if len(p.others) == 0 {
		return false
	}
	h := w.Header()
	h.Add("Vary", "Origin")
	o := r.Header.Get("Origin")
	if !slices.Contains(p.others, o) {
		return false
	}
	h.Set("Access-Control-Allow-Origin", o)
	h.Set("Access-Control-Allow-Credentials", "true")
	h.Set("Access-Control-Expose-Headers", "Retry-After")
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
		return false
	}
	h.Set("Access-Control-Allow-Methods", "GET, POST")
	// Authenticate may read any header. Browsers do not take "*" together with credentials.
	h.Add("Vary", "Access-Control-Request-Headers")
	h["Access-Control-Allow-Headers"] = r.Header["Access-Control-Request-Headers"]
	h.Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
	return true
}
