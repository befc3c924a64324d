package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

func findFailingRelays(f *Facts) []ops.Finding {
	var nodes groups
	for _, c := range f.Checkups {
		if c.Workers != nil && c.Workers.Email.RelayProblem != "" {
			nodes.add(sending.trouble+c.Workers.Email.RelayProblem, c.Node)
		}
	}
	found := nodes.byNodes()

	var gateways groups
	reports := processOutcomes(f)
	for _, p := range slices.SortedFunc(maps.Keys(reports), process.compare) {
		if problem := reports[p].RelayProblem; problem != "" {
			gateways.add(problem, p.String())
		}
	}
	for _, problem := range gateways.keys {
		found = append(found, ops.Finding{
			Problem: list(gateways.values[problem]) + ": " + sending.trouble + problem})
	}
	return append(found, sending.findOutages(f)...)
}

func findDeferredEmail(f *Facts) []ops.Finding { return receiving.findOutages(f) }

// findBouncingEmail reports a Worker whose mail the relay accepts, and then cannot deliver. A local
// Postfix accepts everything, so a wrong SPF record or a blocklist shows in no other way.
func findBouncingEmail(f *Facts) (found []ops.Finding) {
	reports := processOutcomes(f)
	sent := emailOutcomes(reports, map[string]string{ops.EmailSent: ""})
	bounced := emailOutcomes(reports, map[string]string{ops.EmailBounced: ""})
	isOld := func(p ops.OutcomePeriod) bool { return p.Age > time.Hour }

	for _, worker := range slices.Sorted(maps.Keys(bounced)) {
		recent := slices.DeleteFunc(bounced[worker].pooled(), isOld)
		bounces, _ := recent.sum()
		refused, all := slices.DeleteFunc(sent[worker].pooled(), isOld).sum()
		if bounces >= failingSources && 2*bounces >= all-refused {
			found = append(found, ops.Finding{Problem: fmt.Sprintf("in the last hour, the Worker "+
				"%s has sent %d messages and got %d bounces%s%s", worker, all-refused, bounces,
				mostOften, recent.commonestError())})
		}
	}
	return found
}

func findUnservedEmail(f *Facts) (found []ops.Finding) {
	var g groups // after a handover, two nodes report them
	for _, c := range f.Checkups {
		if c.Workers == nil {
			continue
		}
		for _, u := range c.Workers.UnservedEmail {
			for _, address := range u.Addresses {
				g.add(u.Worker, address)
			}
		}
	}

	for _, worker := range g.keys {
		found = append(found, ops.Finding{Problem: "no node or gateway takes mail for " +
			list(g.values[worker]) + ofWorker + worker + " any more"})
	}
	return found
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
