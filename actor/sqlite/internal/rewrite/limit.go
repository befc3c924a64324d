package rewrite

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Limited is a DELETE or UPDATE that has ORDER BY or LIMIT, which the driver's build lacks. As with
// SQLITE_ENABLE_UPDATE_DELETE_LIMIT, a subquery selects the keys of the rows.
type Limited struct {
	Table string // its name, without quotes
	// Unlimited is the statement without these clauses. Rewrite is right only if SQLite accepts it:
	// a WHERE that ends in GROUP BY is a mistake here, but would not be one in the subquery.
	Unlimited string
	// Parameters has the names by their numbers in the original, as SQLite would report them.
	Parameters []string
	Tail       string // the text behind the statement

	verb   string
	tokens []token // every parameter is ?N, because the clauses change places
	// Where the parts begin. A missing part is empty.
	name, hint, set, where, returning, order int
	joins, hasLimit                          bool
}

// Key is a column of those that identify a row.
type Key struct {
	Column    string
	Collation string // of the primary key, which may differ from that of the column; "" for a rowid
}

// maxParameter is SQLite's limit.
const maxParameter = 32766

// ParseLimited returns the first statement of text, or nil if it is not a Limited.
func ParseLimited(text string) *Limited {
	tokens, tail, ok := splitStatement(text)
	s := &Limited{tokens: tokens, Tail: tail}
	if !ok || !s.findTable() {
		return nil
	}
	s.order = s.find(s.set, "ORDER", "LIMIT")
	s.returning = min(s.find(s.set, "RETURNING"), s.order)
	s.where = min(s.find(s.set, "WHERE"), s.returning)
	if s.order == len(tokens) {
		return nil
	}
	s.hasLimit = s.find(s.order, "LIMIT") < len(tokens)
	for i := s.find(s.set, "FROM"); i < s.where; i = s.find(i+1, "FROM") {
		s.joins = s.joins || !tokens[i-1].is("DISTINCT")
	}
	s.Unlimited = text[:len(text)-tokens[s.order].rest]
	if !s.numberParameters() {
		return nil
	}
	return s
}

// find returns the first of some keywords outside of parentheses, or else the number of tokens.
func (s *Limited) find(from int, words ...string) int {
	for ; from < len(s.tokens); from++ {
		if t := s.tokens[from]; t.depth == 0 && t.is(words...) {
			return from
		}
	}
	return len(s.tokens)
}

// findTable reads the statement up to the end of the table, with its alias and its index hint.
func (s *Limited) findTable() bool {
	i := s.find(0, "DELETE", "UPDATE", "INSERT", "INTO", "SELECT", "VALUES", "CREATE", "ALTER")
	// skip passes n tokens if the next one is the word.
	skip := func(word string, n int) bool {
		found := i+n <= len(s.tokens) && s.tokens[i].is(word)
		if found {
			i += n
		}
		return found
	}
	switch {
	case skip("DELETE", 2):
		s.verb = "DELETE"
	case skip("UPDATE", 1):
		s.verb = "UPDATE"
		skip("OR", 2)
	default:
		return false
	}
	if i++; i >= len(s.tokens) {
		return false
	}
	skip(".", 2)
	s.name, s.Table = i-1, s.tokens[i-1].unquote()
	skip("AS", 2)
	s.hint = i
	_ = skip("INDEXED", 3) || skip("NOT", 2)
	s.set = i
	return true
}

// numberParameters gives each parameter the number that SQLite would give it.
func (s *Limited) numberParameters() bool {
	for i, t := range s.tokens {
		if !t.isParameter() {
			continue
		}
		n, name := len(s.Parameters)+1, t.text
		switch earlier := slices.Index(s.Parameters, name); {
		case name == "?":
			name = ""
		case name[0] == '?':
			n, _ = strconv.Atoi(name[1:]) // out of range, it is refused below
		case len(name) == 1 || name[0] == '#' || s.continuesName(i+1):
			return false
		case earlier >= 0:
			n = earlier + 1
		}
		if n < 1 || n > maxParameter {
			return false
		}
		for len(s.Parameters) < n {
			s.Parameters = append(s.Parameters, "")
		}
		if s.Parameters[n-1] == "" {
			s.Parameters[n-1] = name
		}
		s.tokens[i].text = fmt.Sprint("?", n, " ") // a digit may follow in a mistaken statement
	}
	return true
}

// continuesName reports whether token i belongs to the parameter before it, as in Tcl's $a(b).
func (s *Limited) continuesName(i int) bool {
	return i < len(s.tokens) && s.tokens[i].gap == "" && s.tokens[i].is("(", ":")
}

// Rewrite returns the statement in a form that SQLite accepts. Without keys, it explains that the
// table has none.
func (s *Limited) Rewrite(keys []Key) (string, error) {
	switch {
	case !s.hasLimit:
		return "", errors.New("ORDER BY without LIMIT on " + s.verb) // SQLite's own words
	case s.joins:
		return "", errors.New("cannot limit an UPDATE that has FROM; " +
			"choose its rows with WHERE rowid IN (SELECT … LIMIT …)")
	case len(keys) == 0:
		return "", fmt.Errorf("cannot limit the %s: %s is a view, or its columns hide the rowid; "+
			"choose its rows with WHERE id IN (SELECT … LIMIT …)", s.verb, s.Table)
	}
	var inner, outer []string
	for _, k := range keys {
		inner = append(inner, quote(k.Column))
		outer = append(outer, quote(k.Column))
		if k.Collation != "" {
			outer[len(outer)-1] += " COLLATE " + quote(k.Collation)
		}
	}
	t := s.tokens
	// The subquery names the schema, or a WITH of the same name would hide the table.
	return fmt.Sprintf("%s %s WHERE (%s) IN (SELECT %s FROM main.%s %s %s) %s",
		join(t[:s.hint]), join(t[s.set:s.where]), strings.Join(outer, ", "),
		strings.Join(inner, ", "), join(t[s.name:s.set]), join(t[s.where:s.returning]),
		join(t[s.order:]), join(t[s.returning:s.order])), nil
}

// quote uses the one form that SQLite never takes for a string.
func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
