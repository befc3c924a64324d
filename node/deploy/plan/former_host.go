package plan

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A host that has been a Worker's own reaches another Worker only through a route that names it.
// Its clients do not know that it is gone, so a test for staging would otherwise change production.
//
// The entry of suffixOwnHost remembers one host while the Worker exists. Each other host has an
// entry of Names.Tags, which an owner of 0.5.0 keeps and ignores. The key is the Worker, this infix
// and the host. The value is the number of a table.
const infixFormerHost = "/former_host/"

const maxFormerHosts = 4096 // the oldest makes room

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

// rememberHosts notes the own hosts that the entry of suffixOwnHost does not have after the change.
func (d *draft) rememberHosts() {
	name := d.Worker.Name
	hosts := []string{d.table.Names.Tags[name+suffixOwnHost]}
	named := hostLabel(name) + "." + d.c.ConsoleHost // by --host or a route
	before := cmp.Or(d.table.Workers[name], d.Worker)
	if d.c.Marked && slices.Contains(slices.Concat(before.Hosts, d.Worker.Hosts), named) {
		hosts = append(hosts, named)
	}

	for _, host := range d.leftPreviewHosts() {
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
			d.warnOfWithheld(host)
		}
	}

	for _, host := range hosts {
		if host != "" && host != d.Names.Tags[name+suffixOwnHost] {
			d.Names.Tags[name+infixFormerHost+host] = strconv.FormatUint(d.table.Head.Number, 10)
			d.Names.trimFormerHosts()
		}
	}
}

// leftPreviewHosts returns the whole hosts that a preview loses. They count as its own even if they
// come from --host, because the links in a pull request outlive its preview.
func (d *draft) leftPreviewHosts() (hosts []string) {
	before := d.table.Workers[d.Worker.Name]
	if before == nil || d.table.PreviewOf(before.Name) == "" {
		return nil
	}

	for _, c := range before.listClaims() {
		if !c.wildHost && c.hasAllPaths() && !slices.Contains(d.Worker.Hosts, c.Route.String()) {
			hosts = append(hosts, c.host)
		}
	}
	return hosts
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
	former := slices.DeleteFunc(slices.Collect(maps.Keys(n.Tags)),
		func(key string) bool { return !strings.Contains(key, infixFormerHost) })
	if len(former) <= maxFormerHosts {
		return
	}

	delete(n.Tags, slices.MinFunc(former, func(a, b string) int {
		return cmp.Or(len(n.Tags[a])-len(n.Tags[b]), strings.Compare(n.Tags[a], n.Tags[b]))
	}))
}
