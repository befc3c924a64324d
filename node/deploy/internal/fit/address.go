package fit

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// fitAuxiliary leaves a new auxiliary Worker only its routes. Otherwise the first one to be
// deployed would get the visitors of the entry Worker, and an auxiliary one rarely checks its
// callers.
func (d *draft) fitAuxiliary() {
	if !d.q.Auxiliary || !d.isNew() {
		return
	}

	d.Whole, d.OnlyRoutes = true, len(d.q.Routes) > 0
	if !d.OnlyRoutes {
		d.Hosts = []string{plan.NoHost}
	}
}

// fitRoutes keeps the routes of the Wrangler file if all processes can follow them. It refuses
// patterns that the user has asked for if one cannot.
func (d *draft) fitRoutes() {
	if d.q.Dev {
		return
	}
	if !d.yieldsRoutes() {
		d.Expected = d.q.Routes
	}

	switch {
	case d.OnlyRoutes && d.Hosts != nil:
		d.fail(errors.New("--routes excludes --host; give one or the other"))
	case d.OnlyRoutes:
		d.use(patterns, "--routes")
		d.Routes = d.q.Routes
	case slices.ContainsFunc(d.Hosts, plan.IsNoHost):
	case d.Hosts != nil:
		hosts, err := plan.CleanHosts(d.Hosts) // an old owner knows a.test, but not a.test/*
		d.fail(err)
		if i := slices.IndexFunc(hosts, plan.IsPattern); i >= 0 {
			d.use(patterns, "--host "+hosts[i])
		}
		d.Hosts = append([]string{}, hosts...)
	case len(d.Expected) > 0 && (d.isNew() || d.w.FollowsFile):
		d.followFile()
	}
}

func (d *draft) followFile() {
	const what = "the key routes"
	staysDefault := func(w *plan.Worker) bool {
		return w.IsDefault() && w.Exposed != plan.ExposedAlone
	}
	if err := d.c.require(routes, what); err != nil && d.isNew() && d.hasWorker(staysDefault) {
		d.fail(fmt.Errorf("%w, or name its hosts with --host", err))
	}

	if d.use(routes, what) {
		d.Routes = d.q.Routes
	} else {
		d.Expected = nil // one warning is enough
	}
}

func (d *draft) hasWorker(matches func(*plan.Worker) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(d.c.Table.Workers)), matches)
}

// yieldsRoutes reports whether an environment must drop the routes that it inherits from a Worker
// that has an address.
//
// On Cloudflare that Worker would hold them. Here it may serve them through --host or as the
// default, so they look free, and `deploy --env staging` would take the visitors of production.
func (d *draft) yieldsRoutes() bool {
	top := d.c.Table.Workers[d.q.RoutesOf]
	hasRoutes := len(d.c.Table.ListRoutes(d.w)) > 0
	if top == nil || !top.HasAddress() || len(d.q.Routes) == 0 || d.OnlyRoutes ||
		d.w.FollowsFile && hasRoutes {
		return false
	}

	if d.Hosts == nil && !hasRoutes {
		d.warn("the routes that %s inherits have no effect, because they are those of %s; give "+
			"the environment routes of its own, or routes = []", d.q.Worker, d.q.RoutesOf)
	}
	return true
}

// fitPrivacy names plan.NoHost for a new Worker that must be private. An owner of 0.3.0 would
// publish it beside Workers with hosts, and a process of 0.2.0 knows no private Workers.
func (d *draft) fitPrivacy() {
	switch {
	case slices.ContainsFunc(d.Hosts, plan.IsNoHost):
		d.use(privacy, "--host "+plan.NoHost)
	case !d.q.PrefersPrivate || d.Hosts != nil || d.q.Dev || !d.isNew():
	case d.hasWorker((*plan.Worker).HasAddress):
		d.Hosts = []string{plan.NoHost}
		d.fail(d.c.checkPrivacy(d.q.Worker))
	default:
		d.use(hiding, "workers_dev = false")
	}
}

// checkPrivacy refuses to make a Worker private while a process would go on serving it.
func (c *Cluster) checkPrivacy(worker string) error {
	if err := c.require(privacy, "making it private"); err != nil {
		return fmt.Errorf("%s has workers_dev = false, and %w; or, if it may be public, give it "+
			"a --host", worker, err)
	}
	return nil
}
