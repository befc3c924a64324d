package deploy

import (
	"fmt"
	"slices"
	"strings"
)

// warnOfRoutes names the project's routes that match none of the Worker's hosts. The command
// compares them, so that a cluster of 0.2.0 gives the warning too.
func (d *deployment) warnOfRoutes(hosts []string) {
	unserved := slices.DeleteFunc(slices.Clone(d.routeHosts), func(route string) bool {
		suffix, wild := strings.CutPrefix(route, "*")
		return slices.ContainsFunc(hosts, func(host string) bool {
			return host == route || wild && strings.HasSuffix(host, suffix)
		})
	})
	if slices.Sort(unserved); len(unserved) > 0 {
		d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("the routes for %s have no "+
			"effect in Ringfence; name all hosts of the Worker with --host, without wildcards",
			strings.Join(slices.Compact(unserved), ", ")))
	}
}
