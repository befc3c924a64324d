package acme

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// localDomains are those that public DNS never has.
var localDomains = []string{".localhost", ".local", ".internal", ".home.arpa"}

// IsPublic reports whether a certificate can be ordered for a name, as plan.CleanName returns it.
func IsPublic(name string) bool {
	_, err := netip.ParseAddr(name)
	isIn := func(domain string) bool { return strings.HasSuffix(name, domain) }
	return err != nil && strings.Contains(name, ".") && !strings.ContainsAny(name, "*[") &&
		!slices.ContainsFunc(localDomains, isIn)
}

// listWanted returns the names that need a certificate, each with the last deployment that has
// asked for it. uncovered are the wildcards for which nothing has a certificate. covers reports
// whether that of --web-tls is valid for a name.
func (c *Config) listWanted(sites *plan.Sites,
	covers func(string) bool) (wanted map[string]uint64, uncovered []string) {
	wanted = map[string]uint64{}
	for name, deployment := range sites.Hosts {
		domain, wild := strings.CutPrefix(name, "*")
		isBelow := func(name string) bool { return strings.HasSuffix(name, domain) }
		switch {
		case !wild:
			if IsPublic(name) && !covers(name) {
				wanted[name] = deployment
			}
		case IsPublic("any"+domain) && !covers(name) && !slices.ContainsFunc(c.Hosts, isBelow):
			uncovered = append(uncovered, name)
		}
	}
	for _, name := range append(slices.Clip(c.Hosts), c.ConsoleHost) {
		if IsPublic(name) && !covers(name) {
			wanted[name] = sites.Deployment
		}
	}
	slices.Sort(uncovered)
	return wanted, uncovered
}
