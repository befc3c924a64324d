package wrangler

import (
	"cmp"
	"strings"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// prefersPrivate reports whether the Worker would have no address on Cloudflare.
func prefersPrivate(keys *value) bool {
	dev := keys.get("workers_dev")
	return dev != nil && dev.is == false && keys.get("route").empty() && keys.get("routes").empty()
}

// readWorkersDev applies Cloudflare's default: a project with routes has no host of its own.
func readWorkersDev(keys *value) plan.WorkersDev {
	switch dev := keys.get("workers_dev"); {
	case dev != nil && dev.is == true:
		return plan.WorkersDevOn
	case dev == nil && keys.get("route").empty() && keys.get("routes").empty():
		return plan.WorkersDevDefault
	}
	return plan.WorkersDevOff
}

// readAddress reads the keys that say where the Worker answers.
func (p *Project) readAddress(keys *value) {
	if p.o.Dev {
		p.warnOfDevServer(keys.get("dev"))
		return
	}
	if v := keys.get("workers_dev"); v != nil && v.is != true && v.is != false {
		p.warn(v, "the key %s has no effect, so the Worker may be public; write true or false, "+
			"without quotes", v.path)
	}
	p.upload.WorkersDev = readWorkersDev(keys)
	if p.routesOf != p.Name {
		p.upload.RoutesOf = p.routesOf
	}
	if routes := keys.get("routes"); !routes.empty() { // as in Wrangler, it hides route
		p.readRoutes(routes)
	} else {
		p.readRoutes(keys.get("route"))
	}
}

func (p *Project) warnOfDevServer(dev *value) {
	if dev == nil {
		return
	}
	settings, _ := dev.is.(table)
	for _, v := range settings {
		switch {
		case v.empty():
		case v.key == "port":
			p.warn(v, "the key %s has no effect in Ringfence; the web port is --base-port plus 3",
				v.path)
		case v.key == "host", strings.HasSuffix(v.key, "_protocol") && v.is != "http",
			v.key == "ip" && v.is != "localhost" && v.is != "127.0.0.1":
			p.warn(v, "the key %s has no effect in Ringfence; dev serves HTTP on localhost", v.path)
		}
	}
}

// readRoutes adds a route, or a list of them, to the upload. A mistake only warns: the cluster
// decides whether it can do without that route.
func (p *Project) readRoutes(v *value) {
	if v.empty() {
		return
	}
	switch is := v.is.(type) {
	case list:
		for _, route := range is {
			p.readRoutes(route)
		}
	case table:
		custom := v.get("custom_domain")
		if enabled := v.get("enabled"); enabled == nil || enabled.is != false {
			p.addRoute(cmp.Or(v.get("pattern"), v), custom != nil && custom.is == true)
		}
	default:
		p.addRoute(v, false)
	}
}

func (p *Project) addRoute(v *value, isDomain bool) {
	pattern, ok := v.is.(string)
	if !ok {
		p.warn(v, "%s has no effect; write a route as a string, or as an object with a pattern",
			v.path)
		return
	}
	pattern = strings.TrimSpace(pattern)
	if _, err := plan.ParseRoute(pattern); err != nil {
		p.warn(v, "%v", err)
	} else if !isDomain && !strings.Contains(strings.Replace(pattern, "://", "", 1), "/") {
		p.warn(v, "the route %s matches only the path /, as on Cloudflare; write %[1]s/* for "+
			"every path, or %[1]s/ to confirm this", pattern)
		pattern += "/"
	}
	p.upload.Routes = append(p.upload.Routes, pattern)
}
