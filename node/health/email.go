package health

import (
	"strings"

	"github.com/ringfence/ringfence/node/ops"
)

func findFailingRelays(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if w := c.Workers; w != nil && w.Email.RelayProblem != "" {
			g.add("Workers cannot send email: "+w.Email.RelayProblem, c.Node)
		}
	}
	return g.byNodes()
}

func findDeferredEmail(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if w := c.Workers; w != nil && w.Email.LMTPProblem != "" {
			g.add("incoming email is deferred: "+w.Email.LMTPProblem, c.Node)
		}
	}
	return g.byNodes()
}

// findUnequalEmailFlags puts no node into Nodes, because setup would then fail at each step of a
// rolling change. Nodes may have different relays, and only some need --lmtp.
func findUnequalEmailFlags(f *Facts) []ops.Finding {
	var g groups
	var without []string
	sends := false
	for _, c := range f.Checkups {
		switch w := c.Workers; {
		case w == nil:
		case w.Email.HasRelay:
			sends = true
			g.add("a relay for "+w.Email.Domains, c.Node)
		case w.Email.Domains != "":
			g.add(w.Email.Domains+" without a relay", c.Node)
		default:
			without = append(without, c.Node)
		}
	}

	var parts []string
	for _, text := range g.keys {
		parts = append(parts, text+" on "+nodes(g.values[text]))
	}
	if sends && without != nil {
		parts = append(parts, "no relay on "+nodes(without))
	}
	if len(parts) < 2 {
		return nil
	}
	return []ops.Finding{{Problem: "the flags for email differ: " + strings.Join(parts, "; ")}}
}
