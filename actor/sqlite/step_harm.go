package sqlite

import (
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

// A release that is rolled back meets databases with steps that it does not know. It may open them
// if no such step can make its statements fail, or change what its data means. This file decides
// that from a step's text. What it does not recognize is harmful.

// words are the tokens of a statement, in lower case.
type words []string

func splitWords(text string) (statements []words) {
	statements = []words{nil}
	for token := range sqlscan.SQLite.Tokens(text) {
		if token == ";" {
			statements = append(statements, nil)
			continue
		}

		last := &statements[len(statements)-1]
		*last = append(*last, strings.ToLower(token))
	}
	return statements
}

// cut removes a prefix, and reports whether it was there.
func (w *words) cut(prefix string) bool {
	want := strings.Fields(prefix)
	if len(*w) < len(want) || !slices.Equal((*w)[:len(want)], want) {
		return false
	}
	*w = (*w)[len(want):]
	return true
}

// cutName removes a name, and returns it without its schema and its quotes.
func (w *words) cutName() (name string) {
	for len(*w) > 0 {
		name = sqlscan.Unquote((*w)[0])
		*w = (*w)[1:]
		if !w.cut(".") {
			break
		}
	}
	return name
}

func (w words) has(phrase string) bool {
	for i := range w {
		if rest := w[i:]; rest.cut(phrase) {
			return true
		}
	}
	return false
}

// oldTables are the names, in lower case, of the tables that a database has before a step.
type oldTables map[string]bool

// isHarmless reports whether code that does not know a step can work on a database that has had it.
func (old oldTables) isHarmless(step string) bool {
	for _, w := range splitWords(step) {
		if !old.admits(w) {
			return false
		}
	}
	return true
}

func (old oldTables) admits(w words) bool {
	switch {
	case len(w) == 0, w.cut("begin"), w.cut("commit"), w.cut("end"), w.cut("analyze"),
		w.cut("vacuum"), w.cut("reindex"), w.cut("pragma optimize"), w.cut("create view"),
		w.cut("create virtual table"), w.cut("pragma foreign_keys"):
		return true
	case w.cut("create table"): // AS SELECT makes a copy, which older code would not maintain
		w.cut("if not exists")
		w.cutName()
		return w.cut("(") && !old.isReferredBy(w)
	case w.cut("create unique index"):
		return !old[w.cutIndexHead()]
	case w.cut("create index"):
		return !old[w.cutIndexHead()] || !w.callsFunction()
	case w.cut("alter table"):
		table := w.cutName()
		return w.cut("add") && !old.isReferredBy(w) && (!old[table] || w.acceptsAnyRow())
	}
	return false
}

// cutIndexHead removes all before an index's columns, and returns the name of its table.
func (w *words) cutIndexHead() (table string) {
	w.cut("if not exists")
	w.cutName()
	w.cut("on")
	return w.cutName()
}

// isReferredBy reports whether a definition has a foreign key to an old table. Older code would
// fail to delete the parent, or delete children that it does not know.
func (old oldTables) isReferredBy(w words) bool {
	for i := range w {
		if rest := w[i:]; rest.cut("references") && old[rest.cutName()] {
			return true
		}
	}
	return false
}

// safeCalls may stand before a parenthesis in an index: they fail for no value.
var safeCalls = strings.Fields("where and or not in ( , " +
	"coalesce ifnull length lower substr trim upper")

// failingOperators are functions in disguise. The first matches -> and ->>.
var failingOperators = []string{"- >", "escape", "match", "regexp"}

// callsFunction reports whether an index may fail for some row, as one on JSON does.
func (w words) callsFunction() bool {
	for i := 1; i < len(w); i++ {
		if w[i] == "(" && !slices.Contains(safeCalls, w[i-1]) {
			return true
		}
	}
	return slices.ContainsFunc(failingOperators, w.has)
}

// acceptsAnyRow reports whether a column lets all writes pass that do not name it.
func (w words) acceptsAnyRow() bool {
	hasDefault := w.has("default") && !w.has("default null")
	switch {
	case w.has("check"), w.has("as"), w.has("default ("), w.cut("constraint"):
		return false
	case w.has("references"): // only NULL needs no parent
		return !hasDefault && !w.has("not null")
	}
	return hasDefault || !w.has("not null")
}
