package wranglerapi

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// listAddressRoutes returns the endpoints for workers_dev, routes and custom domains.
func (s *Server) listAddressRoutes() []route {
	answerWith := func(pattern string, result any) route {
		return route{pattern: pattern, right: access.Deploy,
			answer: func(*request) (any, error) { return result, nil }}
	}
	none := []any{}
	return []route{
		{pattern: "GET " + account + "/workers/subdomain", right: access.Deploy,
			answer: getAccountSubdomain},
		// Wrangler looks for conflicts with these, which the plan finds later.
		answerWith("GET "+root+"/zones", []any{map[string]string{"id": "ringfence"}}),
		answerWith("GET "+root+"/zones/{zone}/workers/routes", none),
		answerWith("POST "+script+"/domains/changeset",
			map[string]any{"added": none, "removed": none, "updated": none, "conflicting": none}),
		{pattern: "GET " + script + "/subdomain", right: access.Watch, answer: s.getSubdomain},
		{pattern: "GET " + account + "/workers/workers/{worker}", right: access.Watch,
			answer: func(q *request) (any, error) {
				subdomain, err := s.getSubdomain(q)
				return map[string]any{"name": q.worker, "subdomain": subdomain}, err
			}},
		{pattern: "POST " + script + "/subdomain", right: access.Deploy, answer: s.postSubdomain},
		{pattern: "PUT " + script + "/routes", right: access.Deploy, answer: s.putRoutes},
		{pattern: "PUT " + script + "/domains/records", right: access.Deploy, answer: s.putDomains},
	}
}

// getAccountSubdomain makes Wrangler print a URL that works. It prints
// https://NAME.SUBDOMAIN.workers.dev, so the subdomain turns that ending into a fragment.
func getAccountSubdomain(q *request) (any, error) {
	return map[string]string{"subdomain": q.Host + "/#"}, nil
}

// describeSubdomain has no previews_enabled, so that Wrangler 3 always sends workers_dev.
func describeSubdomain(w *workerState) map[string]bool {
	return map[string]bool{
		"enabled": w.IsDefault() && len(w.Hosts) == 0 || w.table.Names.FindOwnHost(w.Worker) != ""}
}

func (s *Server) getSubdomain(q *request) (any, error) {
	w, err := s.readDeployed(q)
	if err != nil {
		return nil, err
	}
	return describeSubdomain(w), nil
}

// place deploys the running code again, with the address of a Wrangler file.
func (s *Server) place(q *request, w *workerState, routes []string,
	dev plan.WorkersDev) (*deploy.Result, error) {
	_, newest, err := w.openRunning()
	if err != nil {
		return nil, err
	}
	u, o := newest.copyUpload(), w.newOptions("Wrangler has changed the address")
	u.Routes, u.WorkersDev, u.Migrations = routes, dev, w.listApplied(newest)
	u.PrefersPrivate = dev == plan.WorkersDevOff
	o.KeepsAddress = false
	return s.redeploy(q, w, u, o)
}

// postSubdomain takes workers_dev. As with `ringfence deploy`, that gives or takes the Worker's own
// host, and all other hosts if the Worker has no routes.
//
// It is also false if routes follow, so a new Worker then stays unplaced.
func (s *Server) postSubdomain(q *request) (any, error) {
	var body struct{ Enabled bool }
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}

	var out map[string]bool
	err := s.changeWorker(q, func(w *workerState) error {
		out = describeSubdomain(w)
		dev := chooseWorkersDev(w, body.Enabled)
		if dev == "" {
			return w.checkDeployed()
		}
		_, err := s.place(q, w, nil, dev)
		if err != nil && w.Unplaced {
			return fmt.Errorf("%w; with Wrangler, set workers_dev = false, and add routes if "+
				"visitors should reach it", err)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	// It answers with the state before, or Wrangler would explain Cloudflare's defaults.
	out["previews_enabled"] = false
	return out, nil
}

// chooseWorkersDev returns what Wrangler's workers_dev means, or "" if it changes nothing.
func chooseWorkersDev(w *workerState, enabled bool) plan.WorkersDev {
	hasOwn := w.table.Names.FindOwnHost(w.Worker) != ""
	switch {
	case !enabled && (hasOwn || describeSubdomain(w)["enabled"] && w.FollowsFile):
		return plan.WorkersDevOff
	case !enabled || hasOwn:
		return ""
	case w.Unplaced || w.Exposed == plan.ExposedAlone || w.Exposed == plan.ExposedBefore:
		return plan.WorkersDevDefault
	case w.FollowsFile && (w.table.Names.HadOwnHost(w.Worker) || len(w.Routes) > 0):
		return plan.WorkersDevOn // it was off, so the file has changed
	}
	return ""
}

func isDomain(route string) bool {
	return !strings.Contains(strings.Replace(route, "://", "", 1), "/")
}

func (s *Server) putRoutes(q *request) (any, error) {
	var all []struct {
		Pattern string `json:"pattern"`
	}
	if err := q.readJSON(&all); err != nil {
		return nil, err
	}
	var routes []string
	for _, e := range all {
		route := strings.TrimSpace(e.Pattern)
		if isDomain(route) {
			route += "/" // as on Cloudflare, it matches only that path
		}
		routes = append(routes, route)
	}
	return all, s.replaceRoutes(q, routes, false)
}

func (s *Server) putDomains(q *request) (any, error) {
	var body struct {
		Origins []struct {
			Hostname string
			Enabled  *bool
		}
	}
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	var domains []string
	for _, e := range body.Origins {
		if !isDomain(e.Hostname) {
			return nil, fmt.Errorf("the custom domain %.100q has a path; remove that", e.Hostname)
		} else if e.Enabled == nil || *e.Enabled {
			domains = append(domains, strings.TrimSpace(e.Hostname))
		}
	}
	return struct{}{}, s.replaceRoutes(q, domains, true)
}

// replaceRoutes replaces either the custom domains or the other routes. A Worker that has got its
// address with --host keeps it.
func (s *Server) replaceRoutes(q *request, given []string, areDomains bool) error {
	hosts, err := plan.CleanHosts(given)
	if err != nil {
		return err
	}
	var unmet error
	err = s.changeWorker(q, func(w *workerState) error {
		want := append(slices.DeleteFunc(slices.Clone(w.Routes),
			func(route string) bool { return isDomain(route) == areDomains }), given...)
		switch {
		case !w.FollowsFile || isSameSet(want, w.Routes) && !exceedsRoutes(w.Worker):
			return w.checkDeployed()
		case len(want) == 0:
			return errors.New("cannot remove a Worker's last route this way; run `ringfence " +
				"deploy --host " + plan.NoHost + "`")
		}
		if err := s.checkOwnRoutes(q, w, hosts); err != nil {
			return err
		}
		r, err := s.place(q, w, want, "")
		if err != nil {
			return err
		}
		// The plan only warns of a route that is taken, and Wrangler would print it as deployed.
		for _, host := range hosts {
			if !slices.Contains(r.Hosts, host) {
				unmet = fmt.Errorf("cannot give %s all its routes: %s", w.Name,
					strings.Join(r.Warnings, "; "))
			}
		}
		return nil
	})
	return errors.Join(err, unmet)
}

// exceedsRoutes reports whether w gets all other hosts beside routes that do not ask for them. A
// stored Worker may, until it is deployed again.
func exceedsRoutes(w *plan.Worker) bool {
	hosts, _ := plan.CleanHosts(w.Routes) // the table has only valid ones
	return w.IsDefault() && len(hosts) > 0 && !slices.Contains(hosts, plan.OtherHosts)
}

// checkOwnRoutes refuses the first routes of the Worker TOP-ENV if they take visitors from TOP.
//
// An environment inherits the routes of the top level, and Wrangler does not say so. A TOP that
// follows its file holds those routes, so the plan refuses them. For any other TOP they look free,
// and `wrangler deploy --env staging` would take the visitors of production.
func (s *Server) checkOwnRoutes(q *request, w *workerState, hosts []string) error {
	if len(w.table.ListRoutes(w.Worker)) > 0 || !strings.Contains(w.Name, "-") {
		return nil
	}
	t, _, err := deploy.List(q.Context(), s.Node) // the token may not see TOP
	if err != nil || t == nil {
		return err
	}
	for name, top := range t.Workers {
		env, isPrefix := strings.CutPrefix(w.Name, name+"-")
		if isPrefix && !top.FollowsFile && servesAny(top, hosts) {
			return fmt.Errorf("cannot give %s its routes: %s serves them now, and Wrangler does "+
				"not say whether the environment %s only inherits them; if they are its own, "+
				"deploy once with `ringfence deploy`, and otherwise give it routes = [] and "+
				"workers_dev = false", w.Name, name, env)
		}
	}
	return nil
}

func servesAny(w *plan.Worker, hosts []string) bool {
	for _, host := range hosts {
		wanted, _ := plan.ParseRoute(host) // both lists are clean
		if w.IsDefault() || slices.ContainsFunc(w.Hosts, func(own string) bool {
			served, _ := plan.ParseRoute(own)
			return served.Overlaps(wanted)
		}) {
			return true
		}
	}
	return false
}
