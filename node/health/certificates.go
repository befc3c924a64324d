package health

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// kinds has the name and the remedy for each kind of secure.State.
var kinds = map[string]struct{ name, advice string }{
	"own": {"its certificate", "issue a new certificate into its --tls directory"},
	"authority": {"the authority of its certificate",
		"renew the authority with cert init --renew, and issue all certificates again"},
	"web":   {"the certificate of --web-tls", "put a new certificate into that directory"},
	"http":  {"the certificate of --http-tls", "put a new certificate into that directory"},
	"acme":  {"a certificate of --acme", "check the clock, and see the log for its orders"},
	"token": {name: "the token of --admin-token-file"},
}

func nameOf(c *ops.Certificate) string {
	if c.Name != "" {
		return "the certificate for " + c.Name
	}
	if k, ok := kinds[c.Kind]; ok {
		return k.name
	}
	return "the certificate of kind " + c.Kind // a later version knows it
}

// Expiring says that a certificate expires soon or has expired. It returns "" if neither is so.
func Expiring(c *ops.Certificate) string {
	if c.Expiring == "" {
		return ""
	}
	return nameOf(c) + " " + c.Expiring
}

// Unrenewed says why the new files of a certificate are not in use. It returns "" if they are.
func Unrenewed(c *ops.Certificate) string {
	if c.Failed == "" {
		return ""
	}
	if c.Kind == "acme" && c.NotAfter.IsZero() {
		return "cannot order " + nameOf(c) + ": " + c.Failed
	}
	return "cannot renew " + nameOf(c) + ": " + c.Failed
}

func certificates(f *Facts) []ops.Finding {
	var g groups
	var told []string
	advice := map[string]string{}
	for _, c := range f.Checkups {
		for _, x := range c.Certificates {
			told = with(told, c.Node)
			if x.Expiring != "" {
				g.add(Expiring(&x), c.Node)
				advice[Expiring(&x)] = cmp.Or(x.Advice, kinds[x.Kind].advice)
			}
		}
	}
	for _, n := range f.Status.Nodes { // a node may have given no checkup
		if n.Certificate != "" && !slices.Contains(told, n.ID) {
			g.add("its certificate "+n.Certificate, n.ID)
		}
	}
	all := g.byNodes()
	for i, text := range g.keys {
		all[i].Advice = advice[text]
	}
	return all
}

func renewals(f *Facts) []ops.Finding {
	var g groups
	advice := map[string]string{}
	for _, c := range f.Checkups {
		for _, x := range c.Certificates {
			if x.Failed != "" {
				g.add(Unrenewed(&x), c.Node)
				advice[Unrenewed(&x)] = x.Advice
			}
		}
	}
	all := g.byNodes()
	for i, text := range g.keys {
		all[i].Advice = advice[text]
	}
	return all
}
