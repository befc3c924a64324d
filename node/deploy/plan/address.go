package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// NoHost in place of a Worker's hosts makes it private.
const NoHost = "none"

// IsNoHost reports whether a host, as a user has typed it, is NoHost.
func IsNoHost(given string) bool { return strings.EqualFold(strings.TrimSpace(given), NoHost) }

// IsDefault reports whether w gets the requests that no route matches.
func (w *Worker) IsDefault() bool {
	return (len(w.Hosts) == 0 || slices.Contains(w.Hosts, OtherHosts)) && !w.Private &&
		w.Split.Stable != ""
}

// HasAddress reports whether any request of the web port can reach w.
func (w *Worker) HasAddress() bool { return len(w.Hosts) > 0 || w.IsDefault() }

var errHosts = fmt.Errorf("a Worker has at most %d hosts and routes", MaxHosts)

// CleanHosts returns hosts and routes as tables have them. The result is nil for OtherHosts alone.
func CleanHosts(given []string) (hosts []string, _ error) {
	for _, h := range given {
		r, err := ParseRoute(h)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, r.String())
	}
	slices.Sort(hosts)
	switch hosts = slices.Compact(hosts); {
	case len(hosts) > MaxHosts:
		return nil, errHosts
	case slices.Equal(hosts, []string{OtherHosts}):
		return nil, nil
	}
	return hosts, nil
}

func (w *Worker) setHosts(hosts []string) (err error) {
	w.Hosts, w.Private = nil, slices.ContainsFunc(hosts, IsNoHost)
	if !w.Private {
		w.Hosts, err = CleanHosts(hosts)
	} else if len(hosts) > 1 {
		err = fmt.Errorf("--host %s excludes other hosts; give one or the other", NoHost)
	}
	return err
}

// setRoutes holds that each request has at most one Worker.
func (d *draft) setRoutes(code *Code) error {
	w := d.Worker
	if code.Hosts != nil {
		w.Routes = nil
		if err := w.setHosts(*code.Hosts); err != nil {
			return err
		}
	}
	if d.dev { // the switch takes the port from the others
		w.Private, w.Exposed = w.Private && code.Hosts != nil, ""
		return nil
	}
	if code.Hosts != nil || code.OnlyRoutes || w.Split.Stable == "" {
		w.FollowsFile = code.FollowsFile
	}
	taken := d.listTaken()
	if code.OnlyRoutes && len(code.Routes) == 0 {
		return errors.New("its Wrangler file has no routes; add some, or leave out --routes")
	}
	if w.FollowsFile && len(code.Routes) > 0 {
		if err := d.takeRoutes(code, taken); err != nil {
			return err
		}
	}
	d.limitExposure(code)
	if w.Private {
		return nil
	}
	d.hideExposed()
	for _, c := range parseClaims(w.Name, w.Hosts) {
		if err := checkFree(c.Route, taken); err != nil {
			return err
		}
	}
	return nil
}

// listTaken returns the routes that other Workers keep.
func (d *draft) listTaken() (all []*claim) {
	for _, name := range keys(d.table.Workers) {
		if other := d.table.Workers[name]; name != d.Worker.Name && other.Exposed != ExposedAlone {
			all = append(all, other.listClaims()...)
		}
	}
	return all
}

func checkFree(r Route, taken []*claim) error {
	i := slices.IndexFunc(taken, func(c *claim) bool { return r.collides(c.Route) })
	if i < 0 {
		return nil
	}
	c := taken[i]
	hasRoutes := func(o *claim) bool { return o != c && o.worker == c.worker }
	switch {
	case c.Route == otherHosts && slices.ContainsFunc(taken, hasRoutes):
		return fmt.Errorf("the Worker %s gets the requests of all other hosts; deploy it with "+
			"--routes to leave it only its routes, or give this one a --host, or --host %s if "+
			"only bindings should reach it", c.worker, NoHost)
	case c.Route == otherHosts:
		return fmt.Errorf("the Worker %s gets the requests of all other hosts; give one of "+
			"the two a --host, or --host %s if only bindings should reach it", c.worker, NoHost)
	case IsPattern(c.String()):
		return fmt.Errorf("the Worker %s has the route %v; first deploy that one without it",
			c.worker, c.Route)
	}
	return fmt.Errorf("the Worker %s has the host %v; first deploy that one without it", c.worker,
		c.Route)
}

// takeRoutes gives the Worker the routes of its Wrangler file, and takes all other hosts from it.
//
// A bad route only warns, unless the user has asked for exactly these routes, or the visitors of a
// new Worker would reach the default one.
func (d *draft) takeRoutes(code *Code, taken []*claim) (err error) {
	w := d.Worker
	isNew := w.Split.Stable == ""
	strict := code.OnlyRoutes || isNew && checkFree(otherHosts, taken) != nil
	var hosts, routes []string
	for _, given := range code.Routes {
		r, err := ParseRoute(given)
		if err != nil && !strict {
			continue // the reader of the file has warned of it, with its place
		} else if err == nil && slices.Contains(hosts, r.String()) {
			routes = append(routes, given)
			continue
		}
		if err == nil && len(hosts) == MaxHosts {
			err = errHosts
		} else if err == nil {
			err = checkFree(r, taken)
		}
		switch {
		case err == nil:
			hosts, routes = append(hosts, r.String()), append(routes, given)
		case strict:
			return err
		default:
			d.warn("the route %s has no effect: %v", given, err)
		}
	}
	if hosts == nil { // no hosts would mean all others
		if isNew {
			w.Private = true
			d.warn("%s has no address, because none of its routes has an effect", w.Name)
		}
		return nil
	}
	for _, c := range w.listClaims() {
		if c.Route == otherHosts && !slices.Contains(hosts, OtherHosts) {
			d.warn("%s no longer gets the requests of all other hosts", w.Name)
		} else if !slices.Contains(hosts, c.String()) {
			d.warn("the route %v is removed, because the Wrangler file does not have it", c.Route)
		}
	}
	slices.Sort(routes)
	w.Private, w.Routes = false, last(slices.Compact(routes), 2*MaxHosts)
	w.Hosts, err = CleanHosts(hosts)
	return err
}
