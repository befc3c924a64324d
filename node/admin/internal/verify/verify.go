package verify

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/audit"
	"github.com/ringfence/ringfence/store/shard"
)

type verifier struct {
	ops.Verification
	progress  ops.Progress
	rings     map[string][]control.Adopted
	departed  int // copies whose group has removed them
	truncated int // groups whose older tenures are no longer in the history
	behind    []string
}

// wrong notes that a node refused messages of another.
func (v *verifier) wrong(from, by string, refused uint64) {
	if refused == 0 {
		return
	}
	i := slices.IndexFunc(v.Wrong, func(w ops.WrongSender) bool { return w.Node == from })
	if i < 0 {
		i, v.Wrong = len(v.Wrong), append(v.Wrong, ops.WrongSender{Node: from})
	}
	v.Wrong[i].Refused += refused
	v.Wrong[i].By = append(v.Wrong[i].By, by)
}

func (v *verifier) bad(text ...string) { v.Violations = append(v.Violations, text...) }

func (v *verifier) skip(format string, args ...any) {
	v.Unchecked = append(v.Unchecked, fmt.Sprintf(format, args...))
}

func (v *verifier) step(done, total int, what string) {
	if v.progress != nil {
		v.progress(done, total, what)
	}
}

// add adds the verdict on one group.
func (v *verifier) add(a audit.Result, expected int, more ops.VerifiedGroup) {
	g := ops.VerifiedGroup{
		Group:      a.Group.String(),
		Copies:     a.Replicas,
		Expected:   expected,
		Tokens:     a.Tenures,
		Batches:    a.Batches,
		Refused:    a.Refused,
		From:       a.From,
		EqualFrom:  a.EqualFrom,
		EqualTo:    a.Equal,
		Last:       a.Last,
		Retraced:   more.Retraced,
		Keys:       more.Keys,
		Bytes:      more.Bytes,
		Violations: len(a.Violations) + more.Violations,
	}
	if a.Since != 0 {
		g.Since = time.UnixMilli(a.Since).UTC().Format(time.RFC3339)
	}
	v.bad(a.Violations...)
	switch {
	case a.Replicas == 0:
		v.skip("%s: none of its %d replicas could be read", g.Group, expected)
	case a.Replicas < expected:
		v.skip("%s: only %d of its %d replicas could be read", g.Group, a.Replicas, expected)
	}
	if a.From > 1 {
		v.truncated++
	}
	if a.Replicas > 1 && a.Equal < a.Last && len(a.Violations) == 0 {
		v.behind = append(v.behind, fmt.Sprintf("%s %d to %d", g.Group, a.Equal+1, a.Last))
	}
	v.Groups = append(v.Groups, g)
}

func (v *verifier) finish() *ops.Verification {
	bad, from, to := ringViolations(v.rings)
	v.bad(bad...)
	v.Rings = ops.VerifiedRings{From: from, To: to}
	if v.departed > 0 {
		v.skip("%d replicas that were removed from their groups and are kept for a while",
			v.departed)
	}
	if v.truncated > 0 {
		v.skip("tenures of %d shards up to the index in the column FROM: no replica remembers "+
			"them (a history keeps %d, and starts at the snapshot that filled its replica)",
			v.truncated, shard.HistoryTenures)
	}
	if n := len(v.behind); n > 0 {
		some := v.behind
		if n > 3 {
			some = append(some[:3], "…")
		}
		v.skip("whether the replicas of %d shards agree on their latest entries (%s): they were "+
			"not read at one index", n, strings.Join(some, ", "))
	}
	v.OK = len(v.Violations) == 0
	for _, s := range []*[]string{&v.Violations, &v.Unchecked} {
		if *s == nil {
			*s = []string{}
		}
	}
	if v.Wrong == nil {
		v.Wrong = []ops.WrongSender{}
	}
	return &v.Verification
}

// ringViolations finds epochs with two different rings, and nodes whose epoch decreased.
func ringViolations(by map[string][]control.Adopted) (bad []string, from, to uint64) {
	type table struct {
		hash uint64
		node string
	}
	tables := make(map[uint64]table)
	for _, name := range slices.Sorted(maps.Keys(by)) {
		for i, s := range by[name] {
			if i > 0 && s.Epoch < by[name][i-1].Epoch {
				bad = append(bad, fmt.Sprintf("rings: node %s went from epoch %d back to epoch %d",
					name, by[name][i-1].Epoch, s.Epoch))
			}
			if from == 0 || s.Epoch < from {
				from = s.Epoch
			}
			to = max(to, s.Epoch)
			if t, ok := tables[s.Epoch]; !ok {
				tables[s.Epoch] = table{s.Hash, name}
			} else if t.hash != s.Hash {
				bad = append(bad, fmt.Sprintf("rings: for epoch %d, node %s has table %016x but "+
					"node %s has table %016x", s.Epoch, t.node, t.hash, name, s.Hash))
			}
		}
	}
	return bad, from, to
}
