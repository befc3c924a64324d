package wrangler

import "strings"

// prefersPrivate reports whether the Worker would have no address on Cloudflare.
func prefersPrivate(keys *value) bool {
	dev := keys.get("workers_dev")
	return dev != nil && dev.is == false && keys.get("route").empty() && keys.get("routes").empty()
}

// warnOfAddress warns of the keys that would change where the Worker answers.
func (p *Project) warnOfAddress(keys *value) {
	if p.o.Dev {
		p.warnOfDevServer(keys.get("dev"))
		return
	}
	if v := keys.get("workers_dev"); v != nil && v.is != true && v.is != false {
		p.warn(v, "the key %s has no effect, so the Worker may be public; write true or false, "+
			"without quotes", v.path)
	}
	p.warnOfRoutes(keys.get("route"))
	p.warnOfRoutes(keys.get("routes"))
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

// warnOfRoutes warns of each route that covers only some paths of its host. The deployment
// checks the others, because only the cluster knows the Worker's hosts.
func (p *Project) warnOfRoutes(v *value) {
	if v == nil {
		return
	}
	switch is := v.is.(type) {
	case list:
		for _, route := range is {
			p.warnOfRoutes(route)
		}
	case table:
		p.warnOfRoutes(v.get("pattern"))
	case string:
		bare := strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(is), "https://"), "http://")
		host, path, _ := strings.Cut(bare, "/")
		if path != "" && path != "*" {
			p.warn(v, "the route %s has no effect in Ringfence: a Worker gets every path of "+
				"its --host; route by path in a proxy", is)
		} else if host != "" {
			p.upload.RouteHosts = append(p.upload.RouteHosts, host)
		}
	}
}
