package deploy

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// warnOfRoutes says where the Worker's address differs from its Wrangler file.
func (d *deployment) warnOfRoutes(t *plan.Table, w *plan.Worker) {
	if w.FollowsFile {
		if d.lacksRoutes && len(t.ListRoutes(w)) > 0 {
			d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("%s keeps its routes, "+
				"though the Wrangler file has none; to remove them, deploy it with --host %s or "+
				"--host '*'", w.Name, plan.NoHost))
		}
		return
	}
	unserved := slices.DeleteFunc(slices.Clone(d.routes), func(given string) bool {
		route, err := plan.ParseRoute(given)
		return err != nil || slices.ContainsFunc(w.Hosts, func(host string) bool {
			r, err := plan.ParseRoute(host)
			return err == nil && host != plan.OtherHosts && r.Overlaps(route)
		})
	})
	slices.Sort(unserved)
	if len(unserved) > 0 {
		d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("the routes for %s have no "+
			"effect, because the address of %s does not come from its Wrangler file; to replace "+
			"it with the file's routes, deploy with --routes",
			strings.Join(slices.Compact(unserved), ", "), w.Name))
	}
}

// workerURL returns Result.URL. A host with a wildcard has none.
func (d *deployment) workerURL(t *plan.Table, w *plan.Worker) string {
	if own := t.Names.FindOwnHost(w); own != "" {
		return d.formatURL(own)
	}
	if t.PreviewOf(w.Name) == "" {
		return ""
	}

	for _, route := range w.Hosts {
		if route = strings.TrimSuffix(route, "*"); !strings.Contains(route, "*") {
			return d.formatURL(route)
		}
	}
	return ""
}

// formatURL returns the URL of a route without wildcards.
func (d *deployment) formatURL(route string) string {
	scheme, port := d.webPort()
	rest := strings.TrimPrefix(route, scheme+"://")
	if strings.Contains(rest, "://") {
		return route // a proxy serves the other scheme
	}

	host, _, _ := strings.Cut(rest, "/")
	return scheme + "://" + host + port + rest[len(host):]
}

// webPort returns the scheme and the ":PORT", if any, of the console, or else of a node's web port.
func (d *deployment) webPort() (scheme, port string) {
	var consoles, others []string
	for _, m := range d.members {
		consoles = append(consoles, m.Console)
		others = append(others, m.Web)
	}
	slices.Sort(others) // so that the first node of `up` counts

	for _, address := range append(consoles, others...) {
		if u, err := url.Parse(address); err == nil && u.Host != "" {
			return u.Scheme, strings.TrimPrefix(u.Host, u.Hostname())
		}
	}
	return "https", ""
}

// describeCertificates says what --acme means for the Worker's address.
func (d *deployment) describeCertificates(w *plan.Worker) {
	if w.Private || !slices.ContainsFunc(d.members, func(m member) bool { return m.ACME }) {
		return
	}
	d.result.ACME = true
	for _, host := range w.Hosts {
		if strings.HasPrefix(host, "http://") {
			d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("the route %s never matches "+
				"at a node with --acme, which redirects to HTTPS; leave out http://", host))
		}
	}
}

// describeRequest returns the URL that a Worker will see.
func describeRequest(r *http.Request, others bool) plan.Request {
	q := plan.Request{Scheme: "http", Host: r.Host, Target: r.RequestURI, NoDefault: !others}
	// A visitor who lies about the scheme gets only what a connection with TLS would get.
	if said := r.Header["X-Forwarded-Proto"]; r.TLS != nil || len(said) > 0 && endsInHTTPS(said) {
		q.Scheme = "https"
	}
	if !strings.HasPrefix(q.Target, "/") {
		q.Target = "/" + strings.TrimPrefix(r.URL.RequestURI(), "/")
	}
	return q
}

func endsInHTTPS(schemes []string) bool {
	last := schemes[len(schemes)-1]
	return strings.EqualFold(strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:]), "https")
}
