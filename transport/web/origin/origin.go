package origin

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Rules say which pages may use a port. Its own pages always may.
type Rules struct {
	others []string
	cross  *http.CrossOriginProtection
}

// New returns rules that also allow the given origins, such as https://shop.example.com.
func New(others []string) (*Rules, error) {
	p := &Rules{others, http.NewCrossOriginProtection()}
	for _, o := range others {
		if err := p.cross.AddTrustedOrigin(o); err != nil {
			return nil, fmt.Errorf("origin %q: want one such as https://shop.example.com: %w",
				o, err)
		}
	}
	return p, nil
}

// Check returns an error if a browser sent the request from an origin that is not allowed.
func (p *Rules) Check(r *http.Request) error { return p.cross.Check(r) }

// FromHere reports whether a request counts as local. A forwarded request does not, because a local
// proxy may relay it from anywhere. The Origin, if any, must be allowed or have a local host name.
// Otherwise a foreign page could point its own name at this machine (DNS rebinding), and the
// browser would treat the port as same-origin.
func (p *Rules) FromHere(r *http.Request) bool {
	if r.Header["Forwarded"] != nil || r.Header["X-Forwarded-For"] != nil {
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
	h.Set("Access-Control-Allow-Headers",
		"Authorization, Content-Type, Idempotency-Key, Last-Event-ID, Ringfence-Timeout, "+
			"Traceparent")
	h.Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
	return true
}
