package plan

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// A host that has been a Worker's own reaches another Worker only through a route that names it.
// Its clients do not know that it is gone, so a test for staging would otherwise change production.
//
// The entry of suffixOwnHost remembers one host while the Worker exists. Each other host has an
// entry of Names.Tags. The key is the Worker, this infix and the host. The value is the number of a
// table.
const infixFormerHost = "/former_host/"

// A preview's route with a wildcard or a path has such an entry too. It is kept only from the
// default Worker: it may cover URLs of production's routes, which must not fail.
//
// keySlash, which no route has, replaces its slashes. A path such as /removing/ would otherwise
// read as another kind of entry.
const keySlash = `\`

const (
	maxFormerHosts  = 4096 // the oldest makes room
	formerHostBytes = 256  // a longer pattern counts as several hosts
)

// hostOwners returns the Workers whose own host each host is, or has been.
func (n Names) hostOwners() map[string][]string {
	owners := map[string][]string{}
	for key, value := range n.Tags {
		if worker, host, ok := strings.Cut(key, infixFormerHost); ok {
			owners[host] = append(owners[host], worker)
		} else if worker, ok := strings.CutSuffix(key, suffixOwnHost); ok && isName(worker) {
			owners[value] = append(owners[value], worker)
		}
	}
	return owners
}

// formerPatterns returns the patterns that previews have had, by their keys in Tags.
func (n Names) formerPatterns() map[string]Route {
	all := map[string]Route{}
	for key := range n.Tags {
		if _, text, _ := strings.Cut(key, infixFormerHost); strings.Contains(text, keySlash) {
			if r, err := ParseRoute(strings.ReplaceAll(text, keySlash, "/")); err == nil {
				all[key] = r
			}
		}
	}
	return all
}

// rememberHosts notes the own hosts that the entry of suffixOwnHost does not have after the change.
func (d *draft) rememberHosts() {
	name := d.Worker.Name
	hosts := []string{d.table.Names.Tags[name+suffixOwnHost]}
	named := hostLabel(name) + "." + d.c.ConsoleHost // by --host or a route
	before := cmp.Or(d.table.Workers[name], d.Worker)
	if d.c.ConsoleHost != "" && slices.Contains(slices.Concat(before.Hosts, d.Worker.Hosts), named) {
		hosts = append(hosts, named)
	}

	for _, c := range d.lostClaims() {
		// The links in a pull request outlive its preview, so those of --host count too.
		switch {
		case d.table.PreviewOf(name) == "":
			d.releasePatterns(c.Route)
		case c.wildHost || !c.hasAllPaths():
			hosts = append(hosts, strings.ReplaceAll(c.String(), "/", keySlash))
			d.warnOfFormerPattern(c.Route)
		case !slices.Contains(hosts, c.host):
			hosts = append(hosts, c.host)
			d.warnOfWithheld(c.host)
		}
	}

	for _, host := range hosts {
		if host != "" && host != d.Names.Tags[name+suffixOwnHost] {
			d.Names.Tags[name+infixFormerHost+host] = strconv.FormatUint(d.table.Head.Number, 10)
			d.Names.trimFormerHosts()
		}
	}
}

// lostClaims returns the routes that the change takes from the Worker.
func (d *draft) lostClaims() []*claim {
	before := d.table.Workers[d.Worker.Name]
	if before == nil {
		return nil
	}

	return slices.DeleteFunc(before.listClaims(), func(c *claim) bool {
		return c.Route == otherHosts || slices.Contains(d.Worker.Hosts, c.String())
	})
}

// releasePatterns lets the default Worker drop a route without losing URLs that it has served.
func (d *draft) releasePatterns(lost Route) {
	if !d.Worker.IsDefault() {
		return
	}

	for key, former := range d.Names.formerPatterns() {
		if former.Overlaps(lost) {
			delete(d.Names.Tags, key)
		}
	}
}

func (d *draft) warnOfFormerPattern(former Route) {
	for _, w := range d.table.Workers {
		if w.IsDefault() {
			d.warn("%v now answers 404 wherever no route matches; if another Worker should serve "+
				"it, name it in a route", former)
		}
	}
}

// warnOfWithheld tells a user who has given a preview one of production's hosts how to return it.
func (d *draft) warnOfWithheld(host string) {
	matches := func(c *claim) bool { return c.wildHost && strings.HasSuffix(host, c.host) }
	for _, w := range d.table.Workers {
		if slices.ContainsFunc(w.listClaims(), matches) {
			d.warn("%s now answers 404; if another Worker should serve it, name it in a route", host)
			return
		}
	}
}

func (n Names) trimFormerHosts() {
	for {
		var former []string
		count := 0
		for key := range n.Tags {
			if _, host, ok := strings.Cut(key, infixFormerHost); ok {
				former = append(former, key)
				count += 1 + len(host)/formerHostBytes
			}
		}
		if count <= maxFormerHosts {
			return
		}

		delete(n.Tags, slices.MinFunc(former, func(a, b string) int {
			return cmp.Or(len(n.Tags[a])-len(n.Tags[b]), strings.Compare(n.Tags[a], n.Tags[b]))
		}))
	}
}
