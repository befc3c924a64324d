package admin

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/store/audit"
	"github.com/ringfence/ringfence/store/shard"
)

// Verification is what VerifyCluster and VerifyData found.
type Verification struct {
	Cluster    string          `json:"cluster"`
	OK         bool            `json:"ok"` // no violation among what was checked
	Groups     []VerifiedGroup `json:"groups"`
	Rings      VerifiedRings   `json:"rings"`
	Violations []string        `json:"violations"` // each names shard, tokens, indices and nodes
	// Wrong lists the nodes that sent impossible messages. The receivers ignored them, so they are
	// not violations.
	Wrong     []WrongSender  `json:"wrong_senders"`
	Unchecked []string       `json:"unchecked"` // what could not be checked, and why
	Nodes     []VerifiedNode `json:"nodes"`
}

// VerifiedNode says where a node's history was read.
type VerifiedNode struct {
	ID   string `json:"id"`
	From string `json:"from"` // its --listen address or its data directory
}

// WrongSender is a node whose messages other nodes refused.
type WrongSender struct {
	Node    string   `json:"node"`
	Refused uint64   `json:"refused"`
	By      []string `json:"by"`
}

// VerifiedGroup is the verdict on one shard, or on the system shard.
type VerifiedGroup struct {
	Group    string `json:"group"`    // shard-N or system
	Copies   int    `json:"copies"`   // replicas whose histories were compared
	Expected int    `json:"expected"` // replicas as the newest ring has them
	Tokens   int    `json:"tokens"`   // tenures in the history
	Batches  uint64 `json:"batches"`  // that took effect under them
	Refused  uint64 `json:"refused"`  // commands that the fence refused meanwhile
	// The history has all tenures after this log index.
	From      uint64 `json:"from"`
	Since     string `json:"since"` // start of the first of them, RFC 3339; empty if not known
	EqualFrom uint64 `json:"equal_from"`
	EqualTo   uint64 `json:"equal_to"` // the copies applied the same batches between these indices
	Last      uint64 `json:"last"`     // the highest index that a copy has
	// Retraced counts the log entries that were replayed. Only VerifyData sets it.
	Retraced uint64 `json:"retraced"`
	// Keys and Bytes measure the state that was compared key by key. Only VerifyData sets them.
	Keys       uint64 `json:"keys"`
	Bytes      uint64 `json:"bytes"`
	Violations int    `json:"violations"`
}

// VerifiedRings says which epochs' tables were compared between nodes.
type VerifiedRings struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// Progress receives the progress of a verification: done of total steps, and the current step.
type Progress func(done, total int, what string)

type verifier struct {
	Verification
	progress  Progress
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
	i := slices.IndexFunc(v.Wrong, func(w WrongSender) bool { return w.Node == from })
	if i < 0 {
		i, v.Wrong = len(v.Wrong), append(v.Wrong, WrongSender{Node: from})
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
func (v *verifier) add(a audit.Result, expected int, more VerifiedGroup) {
	g := VerifiedGroup{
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
		v.skip("%s: %d of its %d replicas could be read", g.Group, a.Replicas, expected)
	}
	if a.From > 1 {
		v.truncated++
	}
	if a.Replicas > 1 && a.Equal < a.Last && len(a.Violations) == 0 {
		v.behind = append(v.behind, fmt.Sprintf("%s %d to %d", g.Group, a.Equal+1, a.Last))
	}
	v.Groups = append(v.Groups, g)
}

func (v *verifier) finish() *Verification {
	bad, from, to := ringViolations(v.rings)
	v.bad(bad...)
	v.Rings = VerifiedRings{from, to}
	if v.departed > 0 {
		v.skip("%d copies that their groups have removed, and that are kept for a while",
			v.departed)
	}
	if v.truncated > 0 {
		v.skip(
			"tenures up to the index under FROM, of %d shards: no replica remembers "+
				"them (%d are kept, and one that was filled by a snapshot begins there)",
			v.truncated, shard.HistoryTenures)
	}
	if n := len(v.behind); n > 0 {
		v.skip(
			"whether copies agree on what took effect last, of %d shards (%s%s): they were "+
				"not asked at one index",
			n, joinSome(v.behind, 3), map[bool]string{true: ", …"}[n > 3])
	}
	v.OK = len(v.Violations) == 0
	for _, s := range []*[]string{&v.Violations, &v.Unchecked} {
		if *s == nil {
			*s = []string{}
		}
	}
	if v.Wrong == nil {
		v.Wrong = []WrongSender{}
	}
	return &v.Verification
}

func joinSome(s []string, most int) string {
	out := ""
	for i, t := range s[:min(len(s), most)] {
		if i > 0 {
			out += ", "
		}
		out += t
	}
	return out
}
