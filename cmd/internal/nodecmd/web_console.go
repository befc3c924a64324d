package nodecmd

import (
	"net"
	"net/http"
	"strings"
)

// addConsole sends the requests for the cluster's own name to its console. It comes before all
// else: no route may get an operator's cookie, and the console must work while the cluster does
// not.
func (p *WebPort) addConsole(others http.Handler) http.Handler {
	if p.console == nil {
		return others
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		if strings.EqualFold(strings.TrimSuffix(host, "."), p.consoleHost) {
			p.console.ServeHTTP(w, r)
		} else {
			others.ServeHTTP(w, r)
		}
	})
}

func addWranglerAPI(api, console http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/client/v4/") {
			api.ServeHTTP(w, r)
		} else {
			console.ServeHTTP(w, r)
		}
	})
}

// formatURL returns the URL of a host at this port. It assumes that a proxy serves HTTPS at port
// 443.
func (p *WebPort) formatURL(host string) string {
	scheme := "https"
	_, port, _ := net.SplitHostPort(p.ln.Addr().String())
	switch {
	case p.hasProxy:
	case p.site == nil && p.acme == nil:
		scheme, host = "http", net.JoinHostPort(host, port)
	case port != "443":
		host = net.JoinHostPort(host, port)
	}
	return scheme + "://" + host
}
