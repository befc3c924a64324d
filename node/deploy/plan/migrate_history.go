package plan

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// suffixHistory is that of the entry of Names.Tags which has a Worker's history, as JSON.
const suffixHistory = "/migrations"

// All Workers share one record, which each announcement repeats: see maxBytesToAdd. Few have a long
// history, so those may use the room of the others.
const (
	minHistoryBytes    = 1 << 10
	maxHistoryBytes    = 32 << 10
	sharedHistoryBytes = 256 << 10 // beyond this total, a history grows only to the minimum
)

// history is what a cluster remembers of a Worker's migrations. The project's list cannot replace
// it: a revert or a merge rewrites that list, and Wrangler sends only a part of it. It has the
// digest of each tag in place of the tag.
type history struct {
	// Last is the Worker's tag when the history was stored. With another one, a node that keeps no
	// history has deployed since, and perhaps a new Worker of the same name.
	Last  string   `json:"last"`
	Tags  []string `json:"tags,omitempty"`
	Moves []move   `json:"moves,omitempty"` // in the order in which they ran
	// IsPartial says that entries were dropped, so an unknown migration may be an old one.
	IsPartial bool `json:"partial,omitempty"`
}

// move is the renaming of a class, or its deletion if To is empty.
type move struct {
	Tag  string `json:"tag,omitempty"` // empty for an entry of exports
	From string `json:"from"`
	To   string `json:"to,omitempty"`
}

func (a move) isLike(b move) bool { return a.From == b.From && a.To == b.To }

func (a move) String() string {
	if a.To == "" {
		return "delete class " + a.From + " with its objects"
	}
	return "rename class " + a.From + " to " + a.To
}

func (e *Migration) moves() (all []move) {
	for _, class := range e.Deleted {
		all = append(all, move{Tag: e.Tag, From: class})
	}
	for _, class := range keys(e.Renamed) {
		all = append(all, move{e.Tag, class, e.Renamed[class]})
	}
	return all
}

// standInTag matches the tags that package wrangler makes up. Wrangler sends only the last tag of
// the migrations that it applies.
var standInTag = regexp.MustCompile(`^\d+ before `)

// markStandIn begins the digest of such a tag.
const markStandIn = "~"

// digestTag shortens a tag to 48 bits. A collision could only cause a refusal.
func digestTag(tag string) string {
	if tag == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(tag))
	digest := base64.RawURLEncoding.EncodeToString(sum[:6])
	if standInTag.MatchString(tag) {
		return markStandIn + digest
	}
	return digest
}

// digested returns the move as a history has it.
func (a move) digested() move { return move{digestTag(a.Tag), a.From, a.To} }

func isStandIn(digest string) bool { return strings.HasPrefix(digest, markStandIn) }

func (n Names) history(worker string) history {
	var h history
	err := json.Unmarshal([]byte(n.Tags[worker+suffixHistory]), &h)
	if err != nil || h.Last != digestTag(n.Tags[worker]) {
		h = history{}
	}
	h.addTag(n.Tags[worker])
	return h
}

// storeHistory drops the oldest entries that do not fit.
func (n Names) storeHistory(worker string, h history) {
	had := len(n.Tags[worker+suffixHistory])
	delete(n.Tags, worker+suffixHistory)
	if len(h.Tags) <= 1 && len(h.Moves) == 0 && !h.IsPartial {
		return // the Worker's tag says it all
	}

	room := sharedHistoryBytes
	for key, value := range n.Tags {
		if strings.HasSuffix(key, suffixHistory) {
			room -= len(value)
		}
	}
	room = min(max(room, had, minHistoryBytes), maxHistoryBytes)

	h.Last = digestTag(n.Tags[worker])
	for {
		b, _ := json.Marshal(h) // strings cannot fail
		if len(b) <= room {
			n.Tags[worker+suffixHistory] = string(b)
			return
		}
		h.Tags, h.Moves = last(h.Tags, len(h.Tags)*3/4), last(h.Moves, len(h.Moves)*3/4)
		h.IsPartial = true
	}
}

// has reports whether a migration with the tag is known to be applied.
func (h *history) has(tag string) bool { return slices.Contains(h.Tags, digestTag(tag)) }

func (h *history) addTag(tag string) {
	if tag != "" && !standInTag.MatchString(tag) && !h.has(tag) {
		h.Tags = append(h.Tags, digestTag(tag))
	}
}

// add notes migrations as the latest that were applied.
func (h *history) add(list []Migration) {
	for _, e := range list {
		h.addTag(e.Tag)
		for _, a := range e.moves() {
			h.addMove(a)
		}
	}
}

func (h *history) addMove(a move) {
	a = a.digested()
	h.Moves = append(slices.DeleteFunc(h.Moves, a.isNotedAs), a)
}

// isNotedAs reports whether an entry of a history stands for the digested move a.
func (a move) isNotedAs(b move) bool { return a == b || a.isLike(b) && isStandIn(b.Tag) }

// fill notes migrations that were applied earlier. The list may lack later ones, as after a
// revert, so known moves keep their order, and another goes before the next known one in the list.
func (h *history) fill(list []Migration) {
	var moves []move
	for _, e := range list {
		h.addTag(e.Tag)
		moves = append(moves, e.moves()...)
	}

	next := len(h.Moves)
	for _, a := range slices.Backward(moves) {
		next = h.fillMove(a, next)
	}
}

// fillMove returns the index of an earlier move. An unknown one is inserted at the index at.
func (h *history) fillMove(a move, at int) int {
	a = a.digested()
	i := slices.Index(h.Moves, a)
	if i < 0 {
		i = slices.IndexFunc(h.Moves, a.isNotedAs)
	}
	if i < 0 {
		h.Moves = slices.Insert(h.Moves, at, a)
		return at
	}
	h.Moves[i] = a
	return i
}

// successor reports whether a rename has vacated the name of a class. now is the present name of
// the renamed class, or empty if it was deleted since.
func (m *migrator) successor(class string) (now string, isVacated bool) {
	if m.isLive(class) {
		return "", false
	}

	var by string // the renames of one migration happen at once, so a class follows only one
	for _, a := range m.history.Moves {
		if a.From == class && a.To != "" {
			now, by, isVacated = a.To, a.Tag, true
		} else if a.From == now && (a.Tag != by || by == "") {
			now, by = a.To, a.Tag
		}
	}
	if m.isLive(now) {
		return now, true
	}

	// A class keeps its name in the cluster, which shows a rename that the history lacks.
	for _, export := range keys(m.live) {
		if name := m.live[export]; name == class || name == m.Worker.Name+"_"+class {
			return export, true
		}
	}
	return "", isVacated
}
