package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// A process of 0.3.0 takes a pattern for the name of a host, and would send its requests to another
// Worker. So patterns raise the table's format: see format.go.

// fitRoutes returns the routes of the Wrangler file that all processes can follow. It refuses
// patterns that the user has asked for if one cannot.
func (d *deployment) fitRoutes(ctx context.Context, u *Upload, o *Options) ([]string, error) {
	d.routes, d.lacksRoutes = u.Routes, len(u.Routes) == 0 && o.Over == nil && !o.KeepsAddress
	if err := d.yieldRoutes(ctx, u, o); err != nil {
		return nil, err
	}
	switch {
	case o.Dev:
		d.routes, d.lacksRoutes = nil, false
		return nil, nil
	case o.Routes && o.Hosts != nil:
		return nil, errors.New("--routes excludes --host; give one or the other")
	case o.Routes:
		return u.Routes, d.checkPatterns(ctx, "--routes")
	case slices.ContainsFunc(o.Hosts, plan.IsNoHost):
		return nil, nil
	case o.Hosts != nil:
		hosts, err := plan.CleanHosts(o.Hosts) // an old owner knows a.test, but not a.test/*
		if i := slices.IndexFunc(hosts, plan.IsPattern); i >= 0 {
			err = d.checkPatterns(ctx, "--host "+hosts[i])
		}
		o.Hosts = append([]string{}, hosts...)
		return nil, err
	case len(d.routes) == 0:
		return nil, nil
	}
	r, err := d.ask(ctx, requestList, &request{})
	if err != nil {
		return nil, err
	}
	t := cmp.Or(r.Table, new(plan.Table))
	w := t.Workers[u.Worker]
	isNew := w == nil || w.Split.Stable == ""
	if !isNew && !w.FollowsFile {
		return nil, nil
	}
	outdated, _, err := d.findOutdated(ctx, plan.Format)
	if err != nil || len(outdated) == 0 {
		return u.Routes, err
	}
	for _, other := range t.Workers {
		if isNew && other.IsDefault() && other.Exposed != plan.ExposedAlone {
			return nil, fmt.Errorf("%w, or name its hosts with --host",
				refusePatterns("the key routes", outdated))
		}
	}
	d.routes = nil // one warning is enough
	d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("the routes of the Wrangler file "+
		"have no effect, because %s; when all nodes and gateways are updated, deploy with --routes",
		strings.Join(outdated, ", and ")))
	return nil, nil
}

// yieldRoutes drops the routes that an environment inherits from a Worker that has an address.
//
// On Cloudflare that Worker would hold them. Here it may serve them through --host or as the
// default, so they look free, and `deploy --env staging` would take the visitors of production.
func (d *deployment) yieldRoutes(ctx context.Context, u *Upload, o *Options) error {
	if u.RoutesOf == "" || len(u.Routes) == 0 || o.Routes || o.Dev {
		return nil
	}
	r, err := d.ask(ctx, requestList, &request{})
	if err != nil || r.Table == nil {
		return err
	}
	top, w := r.Table.Workers[u.RoutesOf], r.Table.Workers[u.Worker]
	if top == nil || !top.HasAddress() || w != nil && w.FollowsFile && len(w.Hosts) > 0 {
		return nil
	}
	d.routes = nil
	if o.Hosts == nil && (w == nil || len(w.Hosts) == 0) {
		d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("the routes that %s inherits "+
			"have no effect, because they are those of %s; give the environment routes of its "+
			"own, or routes = []", u.Worker, u.RoutesOf))
	}
	return nil
}

func (d *deployment) checkPatterns(ctx context.Context, what string) error {
	outdated, _, err := d.findOutdated(ctx, plan.Format)
	if err != nil || len(outdated) == 0 {
		return err
	}
	return refusePatterns(what, outdated)
}

func refusePatterns(what string, outdated []string) error {
	return fmt.Errorf("%s needs 0.4.0 on all nodes and gateways, but %s; update or remove each "+
		"one, and deploy again", what, strings.Join(outdated, ", and "))
}

// warnOfRoutes says where the Worker's address differs from its Wrangler file. The command compares
// them, so that an older cluster gives the warning too.
func (d *deployment) warnOfRoutes(w *plan.Worker) {
	if w.FollowsFile {
		if d.lacksRoutes && len(w.Hosts) > 0 {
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
