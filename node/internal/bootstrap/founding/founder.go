package founding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/ring"
)

// Candidate is a node without a cluster, as gossip shows it.
type Candidate struct {
	Member   ring.Member
	Expect   int // its --bootstrap-expect
	Shards   int
	Replicas int
	Timing   string
	Name     string // its --cluster-name
}

// Proposal describes a cluster to be formed. ID becomes the cluster's ID.
type Proposal struct {
	ID       ring.ClusterID `msgpack:"id"`
	Proposer ring.NodeID    `msgpack:"proposer"`
	Members  []ring.Member  `msgpack:"members"` // sorted by ID
	Shards   int            `msgpack:"shards"`
	Replicas int            `msgpack:"replicas"`
	Timing   string         `msgpack:"timing"`
	// Name is the proposer's --cluster-name. It counts only until the cluster exists.
	Name string `msgpack:"name,omitempty"`
}

// Outcome is how a proposal ended, as its proposer says.
type Outcome uint8

const (
	OutcomePending Outcome = iota + 1
	OutcomeCommitted
	OutcomeAborted
)

// Founder is the protocol of one node without a cluster. Its promise is its only durable state.
type Founder struct {
	self     Candidate
	promise  *Proposal // that this node has promised itself to; durable
	decided  bool      // the proposal was committed: nothing is left to do
	promised map[ring.NodeID]bool
	newID    func() ring.ClusterID
}

// Action is a step that the caller performs for a Founder. Persist and Decide must finish before
// any message of the same batch is sent. Otherwise a crash could undo a promise that other nodes
// rely on.
type Action struct {
	Kind     Kind
	To       ring.Member
	Proposal *Proposal // nil with Persist: forget the promise
}

// Kind is the kind of an Action.
type Kind uint8

const (
	Persist Kind = iota + 1 // store the promise, or that there is none, with an fsync
	Ask                     // ask a member for its promise
	Abort                   // tell a member that the proposal is void
	Query                   // ask the proposer how the proposal ended
	Decide                  // store the decision with an fsync, and become the cluster
)

// New restores the Founder of a node that has stored promise, which may be nil. A proposal of its
// own that was not decided before the restart is void: no other node can have been told that it
// was.
func New(self Candidate, promise *Proposal, newID func() ring.ClusterID) (*Founder, []Action) {
	f := &Founder{self: self, promise: promise, newID: newID}
	if promise != nil && promise.Proposer == self.Member.ID {
		return f, f.abort()
	}
	return f, nil
}

// Promised reports whether this node has promised itself to a proposal.
func (f *Founder) Promised() bool { return f.promise != nil }

// Decided reports whether the cluster exists.
func (f *Founder) Decided() bool { return f.decided }

// See handles the current gossip view. Call it periodically: it also retries unanswered requests.
func (f *Founder) See(seen []Candidate) []Action {
	switch {
	case f.decided || f.self.Expect < 1:
		return nil
	case f.promise == nil:
		return f.propose(seen)
	case f.promise.Proposer == f.self.Member.ID:
		return f.collect()
	}
	for _, m := range f.promise.Members {
		if m.ID == f.promise.Proposer {
			return []Action{{Kind: Query, To: m, Proposal: f.promise}}
		}
	}
	return nil
}

// propose begins a proposal if this node has the lowest ID of at least Expect candidates with the
// same flags.
func (f *Founder) propose(seen []Candidate) []Action {
	group := []Candidate{f.self}
	for _, c := range seen {
		if c.Member.ID != f.self.Member.ID && f.Mismatch(c) == "" {
			group = append(group, c)
		}
	}
	slices.SortFunc(group,
		func(a, b Candidate) int { return cmp.Compare(a.Member.ID, b.Member.ID) })
	if len(group) < f.self.Expect || group[0].Member.ID != f.self.Member.ID {
		return nil
	}
	p := &Proposal{
		ID:       f.newID(),
		Proposer: f.self.Member.ID,
		Shards:   f.self.Shards,
		Replicas: f.self.Replicas,
		Timing:   f.self.Timing,
		Name:     f.self.Name,
	}
	for _, c := range group[:f.self.Expect] {
		p.Members = append(p.Members, c.Member)
	}
	f.promise, f.promised = p, map[ring.NodeID]bool{f.self.Member.ID: true}
	return append([]Action{{Kind: Persist, Proposal: p}}, f.collect()...)
}

// collect asks the members that have not promised yet. If all have, it decides.
func (f *Founder) collect() []Action {
	var out []Action
	for _, m := range f.promise.Members {
		if !f.promised[m.ID] {
			out = append(out, Action{Kind: Ask, To: m, Proposal: f.promise})
		}
	}
	if len(out) == 0 {
		f.decided = true
		return []Action{{Kind: Decide, Proposal: f.promise}}
	}
	return out
}

// Answered handles a member's answer to Ask. One refusal makes the proposal void: the next one is
// made from what gossip shows then.
func (f *Founder) Answered(id ring.ClusterID, from ring.NodeID, promised bool) []Action {
	if f.decided || f.promise == nil || f.promise.ID != id ||
		f.promise.Proposer != f.self.Member.ID {
		return nil
	}
	if !promised {
		return f.abort()
	}
	f.promised[from] = true
	if len(f.promised) < len(f.promise.Members) {
		return nil
	}
	return f.collect()
}

// abort makes this node's own proposal void.
func (f *Founder) abort() []Action {
	p := f.promise
	f.promise, f.promised = nil, nil
	out := []Action{{Kind: Persist}}
	for _, m := range p.Members {
		if m.ID != f.self.Member.ID {
			out = append(out, Action{Kind: Abort, To: m, Proposal: p})
		}
	}
	return out
}

// Promise answers another node's Ask. An empty refusal means a promise. The caller must perform the
// actions before it responds.
func (f *Founder) Promise(p *Proposal) (refusal string, actions []Action) {
	me := f.self.Member
	switch {
	case f.promise != nil && f.promise.ID == p.ID:
		return "", nil
	case f.decided || f.promise != nil:
		return fmt.Sprintf("node %s has already agreed to the cluster that node %s proposes", me.ID,
			f.promise.Proposer), nil
	case f.self.Expect != len(p.Members):
		return fmt.Sprintf("node %s has --bootstrap-expect %d, "+
			"and node %s proposes a cluster of %d: start all of them with the same value", me.ID,
			f.self.Expect, p.Proposer, len(p.Members)), nil
	}
	if i := slices.IndexFunc(p.Members, func(m ring.Member) bool { return m.ID == me.ID }); i < 0 {
		return fmt.Sprintf("node %s is not among the members that node %s proposes", me.ID,
			p.Proposer), nil
	}
	c := Candidate{
		Member:   ring.Member{ID: p.Proposer},
		Expect:   len(p.Members),
		Shards:   p.Shards,
		Replicas: p.Replicas,
		Timing:   p.Timing,
		Name:     p.Name,
	}
	if why := f.Mismatch(c); why != "" {
		return why, nil
	}
	f.promise = p
	return "", []Action{{Kind: Persist, Proposal: p}}
}

// Ended handles the outcome, as reported by the proposer, of a proposal that this node has promised
// itself to.
func (f *Founder) Ended(id ring.ClusterID, o Outcome) []Action {
	if f.decided || f.promise == nil || f.promise.ID != id ||
		f.promise.Proposer == f.self.Member.ID {
		return nil
	}
	switch o {
	case OutcomeCommitted:
		f.decided = true
		return []Action{{Kind: Decide, Proposal: f.promise}}
	case OutcomeAborted:
		f.promise = nil
		return []Action{{Kind: Persist}}
	}
	return nil
}

// Outcome answers another node's Query about a proposal of this node. One that this node does not
// know is void: it was never decided.
func (f *Founder) Outcome(id ring.ClusterID) Outcome {
	switch {
	case f.promise == nil || f.promise.ID != id:
		return OutcomeAborted
	case f.decided:
		return OutcomeCommitted
	}
	return OutcomePending
}

// QuoteName returns a --cluster-name as messages show it.
func QuoteName(name string) string {
	if name == "" {
		return "not set"
	}
	return "'" + name + "'"
}

// Mismatch says why a candidate cannot form a cluster with this node, "" if it can.
func (f *Founder) Mismatch(c Candidate) string {
	var why []string
	differ := func(flag string, mine, theirs any) {
		if mine != theirs {
			why = append(why, fmt.Sprintf("%s is %v here and %v there", flag, mine, theirs))
		}
	}
	differ("--cluster-name", QuoteName(f.self.Name), QuoteName(c.Name))
	differ("--bootstrap-expect", f.self.Expect, c.Expect)
	differ("--shards", f.self.Shards, c.Shards)
	differ("--replicas", f.self.Replicas, c.Replicas)
	differ("--timing", f.self.Timing, c.Timing)
	if len(why) == 0 {
		return ""
	}
	return fmt.Sprintf("nodes %s and %s cannot form a cluster: %s; start them with the same values",
		f.self.Member.ID, c.Member.ID, strings.Join(why, ", "))
}
