package audit

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

func nameOf(r *shard.ReplicaHistory) string {
	return fmt.Sprintf("node %v (replica %d)", r.Node, r.Replica)
}

// tenuresOf returns the tenures of the history, the current one last.
func tenuresOf(r *shard.ReplicaHistory) []shard.Tenure {
	if r.Head.Tenure.Token == 0 {
		return r.Tenures
	}
	return append(slices.Clip(r.Tenures), r.Head.Tenure)
}

// reachOf returns the index after which the history has every tenure.
func reachOf(r *shard.ReplicaHistory) uint64 {
	if n := len(r.Tenures); uint64(n) < r.Head.Ended {
		if n == 0 {
			return max(r.Head.Since, uint64(r.Head.Tenure.Token)-1)
		}
		return max(r.Head.Since, uint64(r.Tenures[0].Token)-1)
	}
	return r.Head.Since
}

// firstToken returns the token that was current where the history begins, or 0.
func firstToken(r *shard.ReplicaHistory) shard.Token {
	if all := tenuresOf(r); len(all) > 0 {
		return all[0].Token
	}
	return 0
}

// whole reports whether the replica saw the tenure from its acquire on.
func whole(t *shard.Tenure) bool { return t.At.Index != 0 }

// gap returns how many batches are missing in the sequence. It is negative if there are too many.
func gap(t *shard.Tenure) int64 {
	released := uint64(0)
	if t.Released != 0 && t.Seq > t.SeqFrom {
		released = 1 // the release has a number too
	}
	return int64(t.Seq - t.SeqFrom - released - t.Batches)
}

// Result is the outcome of Histories for one group.
type Result struct {
	Group      ring.GroupID
	Violations []string // each names indices, tokens and nodes
	Replicas   int      // number of histories compared
	Tenures    int      // number of tokens, on any replica
	Batches    uint64   // number of batches under these tokens
	Refused    uint64   // commands that the fence refused in the tenures still recorded
	// From is the index after which all tenures are known, according to the longest history.
	From  uint64
	Since int64 // when the first tenure began, in milliseconds since 1970; 0 if unknown
	// Equal is the index up to which the same entries are known to have taken effect on all
	// replicas. It is 0 if they could not be compared.
	Equal     uint64
	EqualFrom uint64 // the index from which that holds
	Last      uint64 // the highest index of any replica
}

// Histories checks the histories of a group's replicas against the rules and against each other. It
// implements the rules again and does not use the fence's code, so that a mistake there cannot hide
// itself.
func Histories(g ring.GroupID, replicas []shard.ReplicaHistory) Result {
	a := &auditor{Result: Result{Group: g, Replicas: len(replicas)}}
	for i := range replicas {
		a.alone(&replicas[i])
	}
	a.merged(replicas)
	differ, pairs := make([]int, len(replicas)), 0
	for i := range replicas {
		for j := range i {
			found := len(a.Violations)
			a.pair(&replicas[j], &replicas[i])
			if len(a.Violations) > found {
				differ[i], differ[j], pairs = differ[i]+1, differ[j]+1, pairs+1
			}
		}
	}
	for i := range replicas {
		if pairs > 1 && differ[i] == pairs {
			a.bad("the history of %s differs from %d others, which agree: its replica is wrong",
				nameOf(&replicas[i]), pairs)
		}
	}
	if len(replicas) < 2 {
		a.Equal, a.EqualFrom = 0, 0
	}
	return a.Result
}

type auditor struct {
	Result
	compared bool
}

func (a *auditor) bad(format string, args ...any) {
	a.Violations = append(a.Violations,
		fmt.Sprintf("%v: %s", a.Group, fmt.Sprintf(format, args...)))
}

// alone checks one history by itself.
func (a *auditor) alone(r *shard.ReplicaHistory) {
	h := &r.Head
	for _, f := range h.Faults {
		a.bad("%s saw this: %v", nameOf(r), f)
	}
	if kept := uint64(len(h.Faults)); h.Faulty > kept {
		a.bad("%s saw %d more such entries and recorded only their number",
			nameOf(r), h.Faulty-kept)
	}
	all := tenuresOf(r)
	for i := range all {
		t := &all[i]
		a.tenure(r, t)
		if i == 0 {
			continue
		}
		p := &all[i-1]
		switch {
		case t.Number != p.Number+1:
			a.bad("%s: tenure %d follows tenure %d: rows are missing or belong to another history",
				nameOf(r), t.Number, p.Number)
		case t.Token <= p.Token:
			a.bad("%s: token %d came after token %d: tokens never go back",
				nameOf(r), t.Token, p.Token)
		case t.Prev != p.Token:
			a.bad("%s: token %d was acquired by a replica that took token %d for the current "+
				"one, but that was %d", nameOf(r), t.Token, t.Prev, p.Token)
		case t.Epoch < p.Epoch:
			a.bad("%s: token %d has epoch %d and token %d after it epoch %d: epochs never go back",
				nameOf(r), p.Token, p.Epoch, t.Token, t.Epoch)
		case t.Term < p.Term:
			a.bad("%s: token %d has term %d and token %d after it term %d: terms never go back",
				nameOf(r), p.Token, p.Term, t.Token, t.Term)
		}
	}
	for i := 1; i < len(r.Checkpoints); i++ {
		if p, c := &r.Checkpoints[i-1], &r.Checkpoints[i]; c.Number != p.Number+1 ||
			c.Window <= p.Window || c.Chain != p.Closed() {
			a.bad("%s: the checkpoints at %d and at %d do not follow from each other",
				nameOf(r), p.Index, c.Index)
		}
	}
	if n := len(r.Checkpoints); n > 0 && h.Now.Window > r.Checkpoints[n-1].Window &&
		h.Checked == r.Checkpoints[n-1].Number {
		if p := &r.Checkpoints[n-1]; h.Now.Chain != p.Closed() {
			a.bad("%s: the history at %d does not follow from the checkpoint at %d",
				nameOf(r), h.Index, p.Index)
		}
	}
}

func (a *auditor) tenure(r *shard.ReplicaHistory, t *shard.Tenure) {
	switch {
	case gap(t) != 0:
		a.bad("%s: under token %d %d batches took effect, and they are numbered %d to %d: "+
			"the sequence has a gap", nameOf(r), t.Token, t.Batches, t.SeqFrom+1, t.Seq)
	case whole(t) && t.First != 0 && t.First <= uint64(t.Token):
		a.bad("%s: a batch of token %d took effect at %d, before its acquire",
			nameOf(r), t.Token, t.First)
	case t.Released != 0 && t.Last > t.Released && whole(t):
		a.bad("%s: a batch of token %d took effect at %d, after its release at %d",
			nameOf(r), t.Token, t.Last, t.Released)
	case t.Last > r.Head.Index || t.Released > r.Head.Index || uint64(t.Token) > r.Head.Index:
		a.bad("%s: token %d has entry %d, but the history ends at %d",
			nameOf(r), t.Token, max(t.Last, t.Released, uint64(t.Token)), r.Head.Index)
	}
}

// merged checks the tenures of all replicas together, in the order of their tokens.
func (a *auditor) merged(replicas []shard.ReplicaHistory) {
	type seen struct {
		*shard.Tenure
		by *shard.ReplicaHistory
	}
	var all []seen
	for i := range replicas {
		r := &replicas[i]
		ts := tenuresOf(r)
		for k := range ts {
			all = append(all, seen{&ts[k], r})
		}
		if i == 0 || reachOf(r) < a.From {
			a.From = reachOf(r)
		}
		a.Last = max(a.Last, r.Head.Index)
	}
	slices.SortStableFunc(all, func(x, y seen) int {
		if x.Token != y.Token {
			return cmp.Compare(x.Token, y.Token)
		}
		return cmp.Compare(y.Seq, x.Seq) // the replica that saw most comes first
	})
	var before seen // of the earlier tokens, the tenure with the latest batch
	for i, s := range all {
		if s.When != 0 && (a.Since == 0 || s.When < a.Since) {
			a.Since = s.When
		}
		if before.Tenure != nil && before.Token < s.Token && before.Last > uint64(s.Token) {
			a.bad("the batches of tokens %d and %d interleave: "+
				"%s saw one of token %d take effect at %d, and %s saw token %d acquired at %d",
				before.Token, s.Token, nameOf(before.by), before.Token, before.Last, nameOf(s.by),
				s.Token, uint64(s.Token))
		}
		if i == 0 || all[i-1].Token != s.Token {
			a.Tenures++
			a.Batches += s.Batches
			a.Refused += s.Refused
		}
		if before.Tenure == nil || s.Last > before.Last {
			before = s
		}
	}
}

// pair compares two replicas.
func (a *auditor) pair(x, y *shard.ReplicaHistory) {
	a.tenures(x, y)
	a.comparePrints(x, y)
}

func (a *auditor) tenures(x, y *shard.ReplicaHistory) {
	xs, ys := tenuresOf(x), tenuresOf(y)
	byToken := make(map[shard.Token]int, len(ys))
	for i := range ys {
		byToken[ys[i].Token] = i
	}
	for i := range xs {
		k, both := byToken[xs[i].Token]
		if !both {
			a.missing(&xs[i], x, y)
			continue
		}
		delete(byToken, xs[i].Token)
		a.same(&xs[i], &ys[k], x, y)
	}
	for i := range ys {
		if _, alone := byToken[ys[i].Token]; alone {
			a.missing(&ys[i], y, x)
		}
	}
}

// missing handles a tenure that one replica has and the other does not.
func (a *auditor) missing(t *shard.Tenure, saw, other *shard.ReplicaHistory) {
	switch at := uint64(t.Token); {
	case at > other.Head.Index: // it has not got that far
	case at > reachOf(other):
		a.bad("%s saw token %d acquired by node %v, and %s, whose history goes from %d to %d, "+
			"did not", nameOf(saw), t.Token, t.Holder.Node, nameOf(other), reachOf(other),
			other.Head.Index)
	case t.Token > firstToken(other):
		// A copy begins with the fence of a snapshot. If that fence is older than the snapshot's
		// index, the copy would accept writes of a superseded owner.
		a.bad("%s saw token %d acquired by node %v, and the replica of %s begins after entry %d "+
			"with token %d: its fence went back", nameOf(saw), t.Token, t.Holder.Node,
			nameOf(other), reachOf(other), firstToken(other))
	}
}

// same compares two replicas' rows for one token.
func (a *auditor) same(s, t *shard.Tenure, x, y *shard.ReplicaHistory) {
	if s.Holder != t.Holder || s.Term != t.Term ||
		(whole(s) && whole(t) && (s.Epoch != t.Epoch || s.Prev != t.Prev)) {
		a.bad("token %d has two holders: %s saw replica %d of node %v (boot %v) take it in term "+
			"%d, epoch %d, after token %d; %s saw replica %d of node %v (boot %v), term %d, "+
			"epoch %d, after token %d", s.Token, nameOf(x), s.Holder.Replica, s.Holder.Node,
			s.Holder.Boot, s.Term, s.Epoch, s.Prev, nameOf(y), t.Holder.Replica, t.Holder.Node,
			t.Holder.Boot, t.Term, t.Epoch, t.Prev)
		return
	}
	// An ended tenure is complete. A current one is known up to the head of its replica's history.
	sEnds, tEnds := s.Number < x.Head.Tenure.Number, t.Number < y.Head.Tenure.Number
	comparable := sEnds && tEnds || !sEnds && !tEnds && x.Head.Index == y.Head.Index
	switch {
	case comparable && whole(s) && whole(t) && (s.Seq != t.Seq || s.Batches != t.Batches ||
		s.First != t.First || s.Last != t.Last || s.Released != t.Released ||
		s.Refused != t.Refused),
		comparable && s.Seq != t.Seq,
		!comparable && sEnds && t.Seq > s.Seq,
		!comparable && tEnds && s.Seq > t.Seq:
		a.bad("under token %d %s saw %s, and %s saw %s",
			s.Token, nameOf(x), extent(s), nameOf(y), extent(t))
	}
}

func extent(t *shard.Tenure) string {
	s := fmt.Sprintf("%d batches up to number %d, entries %d to %d",
		t.Batches, t.Seq, t.First, t.Last)
	if t.Released != 0 {
		s += fmt.Sprintf(", released at %d", t.Released)
	}
	if t.Refused != 0 {
		s += fmt.Sprintf(", %d refused", t.Refused)
	}
	return s
}

// comparePrints compares the prints that two replicas have in common, and finds how far they are
// known to be equal.
func (a *auditor) comparePrints(x, y *shard.ReplicaHistory) {
	var equal, wrong uint64 // highest index found equal, lowest found different
	from := max(x.Head.Origin, y.Head.Origin)
	if x.Head.Origin != y.Head.Origin {
		from = (from/shard.HistoryWindow + 1) * shard.HistoryWindow // whole windows only
	}
	try := func(p, q *shard.Print, what string) {
		sameOrigin := x.Head.Origin == y.Head.Origin
		if !sameOrigin && p.Window*shard.HistoryWindow <= max(x.Head.Origin, y.Head.Origin) {
			return
		}
		if p.Index == q.Index && p.Hash == q.Hash && (p.Chain == q.Chain || !sameOrigin) {
			equal = max(equal, p.Index)
			return
		}
		if at := min(p.Index, q.Index); wrong == 0 || at < wrong {
			wrong = at
			a.bad("%s and %s differ %s: at entry %d one has fingerprint %016x/%016x, "+
				"at entry %d the other has %016x/%016x", nameOf(x), nameOf(y), what, p.Index,
				p.Chain, p.Hash, q.Index, q.Chain, q.Hash)
		}
	}
	windows := make(map[uint64]*shard.Print, len(y.Checkpoints))
	for i := range y.Checkpoints {
		windows[y.Checkpoints[i].Window] = &y.Checkpoints[i].Print
	}
	for i := range x.Checkpoints {
		if wrong != 0 {
			break
		}
		p := &x.Checkpoints[i].Print
		if q := windows[p.Window]; q != nil {
			try(p, q, fmt.Sprintf("in what took effect from %d to %d",
				p.Window*shard.HistoryWindow, (p.Window+1)*shard.HistoryWindow-1))
		}
	}
	tokens := make(map[shard.Token]*shard.Print)
	ys := tenuresOf(y)
	for i := range ys {
		tokens[ys[i].Token] = &ys[i].At
	}
	for _, t := range tenuresOf(x) {
		if q := tokens[t.Token]; wrong == 0 && q != nil && q.Index != 0 && t.At.Index != 0 {
			try(&t.At, q, fmt.Sprintf("in what took effect before token %d", t.Token))
		}
	}
	recent := make(map[uint64]*shard.Print, len(y.Recent))
	for i := range y.Recent {
		recent[y.Recent[i].Index] = &y.Recent[i]
	}
	for i := range x.Recent {
		if q := recent[x.Recent[i].Index]; wrong == 0 && q != nil {
			try(&x.Recent[i], q, "in what took effect lately")
		}
	}
	// If each replica has seen the last entry of the other, both have seen the same.
	if p, q := &x.Head.Now, &y.Head.Now; wrong == 0 && p.Index <= y.Head.Index &&
		q.Index <= x.Head.Index && p.Index > y.Head.Origin && q.Index > x.Head.Origin {
		try(p, q, "in what took effect last")
		if wrong == 0 && equal == p.Index {
			equal = min(x.Head.Index, y.Head.Index)
		}
	}
	if equal == 0 && x.Head.Entries == 0 && y.Head.Entries == 0 && x.Head.Origin == y.Head.Origin {
		equal = min(x.Head.Index, y.Head.Index) // nothing has taken effect yet
	}
	if !a.compared {
		a.Equal, a.EqualFrom = equal, from
	}
	a.compared = true
	a.Equal, a.EqualFrom = min(a.Equal, equal), max(a.EqualFrom, from)
}
