package plan

import (
	"encoding/json"
	"regexp"
	"slices"
)

const (
	// suffixHistory is that of the entry of Names.Tags which has a Worker's history, as JSON.
	suffixHistory   = "/migrations"
	maxHistoryBytes = 1 << 10 // all Workers share one record
)

// history is what a cluster remembers of a Worker's migrations. The project's list cannot replace
// it: a revert or a merge rewrites that list, and Wrangler sends only a part of it.
type history struct {
	// Last is the Worker's tag when the history was stored. With another one, a node that keeps no
	// history has deployed since, and perhaps a new Worker of the same name.
	Last  string   `json:"last"`
	Tags  []string `json:"tags,omitempty"`
	Moves []move   `json:"moves,omitempty"`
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

func (n Names) history(worker string) history {
	var h history
	err := json.Unmarshal([]byte(n.Tags[worker+suffixHistory]), &h)
	if err != nil || h.Last != n.Tags[worker] {
		return history{}
	}
	return h
}

// storeHistory forgets the oldest entries that do not fit.
func (n Names) storeHistory(worker string, h history) {
	h.Last = n.Tags[worker]
	delete(n.Tags, worker+suffixHistory)
	h.Tags, h.Moves = last(h.Tags, maxHistoryBytes/4), last(h.Moves, maxHistoryBytes/16)
	for len(h.Tags) > 1 || len(h.Moves) > 0 {
		b, _ := json.Marshal(h) // strings cannot fail
		switch {
		case len(b) <= maxHistoryBytes:
			n.Tags[worker+suffixHistory] = string(b)
			return
		case len(h.Tags) > 8*len(h.Moves):
			h.Tags = h.Tags[1:]
		default:
			h.Moves = h.Moves[1:]
		}
	}
}

// add notes migrations as the latest that were applied.
func (h *history) add(list []Migration) {
	for _, e := range list {
		if !standInTag.MatchString(e.Tag) {
			h.Tags = slices.DeleteFunc(h.Tags, func(tag string) bool { return tag == e.Tag })
			h.Tags = append(h.Tags, e.Tag)
		}
		for _, a := range e.moves() {
			h.addMove(a)
		}
	}
}

func (h *history) addMove(a move) {
	h.Moves = slices.DeleteFunc(h.Moves, func(b move) bool {
		return a == b || a.isLike(b) && standInTag.MatchString(b.Tag)
	})
	h.Moves = append(h.Moves, a)
}

// successor reports whether a rename has vacated the name of a class. now is the present name of
// the renamed class, or empty if it was deleted since.
func (m *migrator) successor(class string) (now string, isVacated bool) {
	if m.isLive(class) {
		return "", false
	}

	for _, a := range m.history.Moves {
		if a.From == class && a.To != "" {
			now, isVacated = a.To, true
		} else if a.From == now {
			now = a.To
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
