package fit

import (
	"errors"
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

// fitRoutes chooses between the routes of the Wrangler file and the hosts that the user has named.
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
		d.Routes = d.q.Routes
	case slices.ContainsFunc(d.Hosts, plan.IsNoHost):
	case d.Hosts != nil:
		hosts, err := plan.CleanHosts(d.Hosts)
		d.fail(err)
		d.Hosts = append([]string{}, hosts...)
	case len(d.Expected) > 0 && (d.isNew() || d.w.FollowsFile):
		d.Routes = d.q.Routes
	}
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
