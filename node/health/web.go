package health

import (
	"strings"

	"github.com/ringfence/ringfence/node/ops"
)

func findFailingWebPorts(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if c.Web != nil && c.Web.Failure != "" {
			g.add("its web port fails visitors: "+c.Web.Failure, c.Node)
		}
	}
	return g.byNodes()
}

func findMissingCertificates(f *Facts) []ops.Finding {
	var g groups
	advice := map[string]string{}
	add := func(node string, names []string, remedy string) {
		if len(names) > 0 {
			text := "its web port has no certificate for " + strings.Join(names, ", ")
			g.add(text, node)
			advice[text] = remedy
		}
	}
	for _, c := range f.Checkups {
		if c.Web != nil {
			add(c.Node, c.Web.Unordered, "wait: an order takes some seconds")
			add(c.Node, c.Web.Uncovered, "put one for all names into --web-tls, or add --acme")
		}
	}

	all := g.byNodes()
	for i, text := range g.keys {
		all[i].Advice = advice[text]
	}
	return all
}
