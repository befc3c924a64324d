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

	for _, host := range hosts {
		if host != "" && host != d.Names.Tags[name+suffixOwnHost] {
			d.Names.Tags[name+infixFormerHost+host] = strconv.FormatUint(d.table.Head.Number, 10)
			d.Names.trimFormerHosts()
		}
	}
}

func (n Names) trimFormerHosts() {
	former := slices.DeleteFunc(keys(n.Tags),
		func(key string) bool { return !strings.Contains(key, infixFormerHost) })
	if len(former) <= maxFormerHosts {
		return
	}

	delete(n.Tags, slices.MinFunc(former, func(a, b string) int {
		return cmp.Or(len(n.Tags[a])-len(n.Tags[b]), strings.Compare(n.Tags[a], n.Tags[b]))
	}))
}
