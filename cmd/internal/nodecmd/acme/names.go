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

// listWanted returns the names that need a certificate. uncovered are the wildcards for which
// nothing has one. covers reports whether that of --web-tls is valid for a name.
func (c *Config) listWanted(sites *plan.Sites,
	covers func(string) bool) (wanted map[string]bool, uncovered []string) {
	wanted = map[string]bool{}
	for name := range sites.Hosts {
		domain, wild := strings.CutPrefix(name, "*")
		isBelow := func(name string) bool { return strings.HasSuffix(name, domain) }
		switch {
		case !wild:
			if IsPublic(name) && !covers(name) {
				wanted[name] = true
			}
		case IsPublic("any"+domain) && !covers(name) && !slices.ContainsFunc(c.Hosts, isBelow):
			uncovered = append(uncovered, name)
		}
	}
	for _, name := range append(slices.Clip(c.Hosts), c.ConsoleHost) {
		if IsPublic(name) && !covers(name) {
			wanted[name] = true
		}
	}
	slices.Sort(uncovered)
	return wanted, uncovered
}
