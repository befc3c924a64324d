package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// Facts are what one observer has learned about a cluster.
type Facts struct {
	Status   ops.Status
	Checkups []Checkup // none if only the status is known
	// Unchecked says why the observer could not learn about the whole cluster, if so.
	Unchecked string
	// Doubted is for how long the observer has seen [Facts.IsInDoubt] without a break.
	Doubted time.Duration
}

// Checkup is the result of asking one node for its checkup.
type Checkup struct {
	ops.Checkup
	Node    string
	Failure string        // why the node did not answer; "" if it did
	Refusal string        // why it refused
	Ahead   time.Duration // how far the node's clock is ahead of the observer's
}

// check is one thing that can be wrong.
type check struct {
	cause   string // never changes: scripts and alert rules use it
	note    bool   // worth knowing; nothing is broken
	meaning string // for the reference
	advice  string // unless a finding has its own
	find    func(*Facts) []ops.Finding
}

// Causes returns the causes of all checks, the most serious first, and then the symptoms.
func Causes() (all []string) {
	for _, c := range checks {
		all = append(all, c.cause)
	}
	for _, s := range symptoms {
		all = with(all, s.cause)
	}
	return all
}

// Description is a cause's entry in the reference.
type Description struct {
	Cause   string
	Note    bool
	Meaning string
	Advice  string // "" if each finding has its own
}

// Descriptions returns the entries for [Causes], in the same order.
func Descriptions() []Description {
	all := slices.Clone(checks)
	for _, s := range symptoms {
		all = append(all, s.check)
	}

	var list []Description
	for _, cause := range Causes() {
		c := all[slices.IndexFunc(all, func(c check) bool { return c.cause == cause })]
		list = append(list, Description{c.cause, c.note, c.meaning, c.advice})
	}
	return list
}

// Diagnose looks for all causes and symptoms.
func Diagnose(f *Facts) ops.Health { return diagnose(f, checks) }

func diagnose(f *Facts, causes []check) ops.Health {
	h := ops.Health{Findings: []ops.Finding{}} // JSON must have [] and not null
	h.Scrubbed = listScrubs(f)
	for _, c := range causes {
		h.Findings = append(h.Findings, c.findings(f)...)
	}
	addSymptoms(&h, f)

	h.OK = !slices.ContainsFunc(h.Findings, func(x ops.Finding) bool { return !x.Note })
	return h
}

func (c check) findings(f *Facts) []ops.Finding {
	all := c.find(f)
	for i := range all {
		all[i].Cause = c.cause
		all[i].Note = c.note
		all[i].Advice = cmp.Or(all[i].Advice, c.advice)
	}
	return all
}

// Silent returns the IDs of the members that do not answer.
func (f *Facts) Silent() (ids []string) {
	for _, n := range f.Status.Nodes {
		if silent(n) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func silent(n ops.NodeStatus) bool { return n.State == "dead" || n.State == "suspect" }

// groups collects values under keys, in the order in which the keys first appear.
type groups struct {
	keys   []string
	values map[string][]string
}

func (g *groups) add(key, value string) {
	if g.values == nil {
		g.values = map[string][]string{}
	}
	if g.values[key] == nil {
		g.keys = append(g.keys, key)
	}
	g.values[key] = with(g.values[key], value)
}

// byNodes returns a finding for each key, which is a text. Its values are the nodes that say so.
func (g *groups) byNodes() (all []ops.Finding) {
	for _, text := range g.keys {
		ids := g.values[text]
		all = append(all, ops.Finding{Problem: nodes(ids) + ": " + text, Nodes: ids})
	}
	return all
}

// with adds an element to a list that lacks it.
func with(list []string, s string) []string {
	if slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}

// named bounds the names in one text.
const named = 10

// list joins the first names of a list.
func list(names []string) string {
	if len(names) > named {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:named], ", "), len(names)-named)
	}
	return strings.Join(names, ", ")
}

func nodes(ids []string) string { return pick(ids, "node ", "nodes ") + list(ids) }

// pick returns the singular or the plural that suits a list.
func pick[T any](of []T, one, many string) string {
	if len(of) == 1 {
		return one
	}
	return many
}
