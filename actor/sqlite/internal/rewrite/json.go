package rewrite

import "strings"

// NestedJSON returns a statement whose scalar subqueries hand JSON to functions such as json_object
// as JSON, or "" if it needs no change.
//
// Since SQLite 3.54.1, a subquery's result loses the mark that tells JSON from text, so a nested
// array becomes a string. workerd's build keeps the mark, and ORMs load relations that way. Here
// the subquery encodes its value as JSON while it still has the mark, and json restores it:
//
//	json_array((SELECT x FROM t))
//	json_array(json((SELECT nullif(json_quote(x), 'null') FROM t)))
//
// Both embed any other value alike. The result has only SQLite's own functions, because views and
// triggers store it.
//
// In workerd too, the mark is lost if SQLite must sort the subquery's rows. So countSorts returns
// how many sorts the plan of a statement has.
func NestedJSON(text string, countSorts func(text string) int) string {
	e := jsonEditor{newEditor(text), countSorts}
	for i, t := range e.tokens {
		if !e.is(i+1, "(") {
			continue
		}
		name := strings.Replace(strings.ToLower(t.text), "jsonb_", "json_", 1)
		if at, ok := embedders[name]; ok {
			args := e.arguments(i + 1)
			for n := at.first; n < len(args); n += at.step {
				e.keepMark(args[n])
			}
		}
	}
	return e.result()
}

type jsonEditor struct {
	*editor
	countSorts func(text string) int
}

// embedders says which arguments of a function are values that it embeds, unlike labels and paths.
var embedders = map[string]struct{ first, step int }{
	"json_array": {0, 1}, "json_group_array": {0, 1}, "json_quote": {0, 1},
	"json_object": {1, 2}, "json_group_object": {1, 2},
	"json_set": {2, 2}, "json_insert": {2, 2}, "json_replace": {2, 2}, "json_array_insert": {2, 2},
}

// arguments returns the arguments of the call whose parenthesis is token i.
func (e *editor) arguments(i int) (args []span) {
	rest := e.inside(i)
	if e.is(rest.lo, "DISTINCT", "ALL") {
		rest.lo++
	}
	rest.hi = e.find(rest, "ORDER")
	for rest.lo < rest.hi {
		comma := e.find(rest, ",")
		args = append(args, span{rest.lo, comma})
		rest.lo = comma + 1
	}
	return args
}

// keepMark edits the subqueries whose result becomes the value of the expression s.
func (e jsonEditor) keepMark(s span) {
	encloses := func(i int) bool { return i < s.hi && e.is(i, "(") && e.inside(i).hi == s.hi-1 }
	switch {
	case encloses(s.lo) && e.is(s.lo+1, "SELECT", "WITH"):
		if value, ok := e.jsonResult(e.inside(s.lo)); ok && !e.isSorted(e.inside(s.lo)) {
			e.wrap(s, " json(", ")")
			e.wrap(value, " nullif(json_quote(", "), 'null')")
			e.keepMark(value)
		}
	case encloses(s.lo):
		e.keepMark(e.inside(s.lo))
	case e.is(s.lo, "coalesce", "ifnull", "iif", "if") && encloses(s.lo+1):
		args := e.arguments(s.lo + 1)
		for n, arg := range args {
			if isCondition := e.is(s.lo, "iif", "if") && n%2 == 0 && n+1 < len(args); !isCondition {
				e.keepMark(arg)
			}
		}
	case e.is(s.lo, "CASE"):
		for _, branch := range e.branches(s) {
			e.keepMark(branch)
		}
	}
}

// isSorted reports whether a subquery has an ORDER BY that no index serves.
func (e jsonEditor) isSorted(query span) bool {
	order, limit := e.find(query, "ORDER"), e.find(query, "LIMIT")
	return order < limit &&
		e.countSorts(join(e.tokens)) > e.countSorts(join(e.tokens[:order])+" "+join(e.tokens[limit:]))
}

// branches returns what follows each THEN and ELSE, if s is one CASE expression.
func (e *editor) branches(s span) (all []span) {
	open, previous := 0, s.lo
	for i := s.lo; i < s.hi; i = e.find(span{i + 1, s.hi}, "CASE", "WHEN", "THEN", "ELSE", "END") {
		if e.is(i, "CASE") {
			open++
			continue
		}
		if open == 1 {
			if e.is(previous, "THEN", "ELSE") {
				all = append(all, span{previous + 1, i})
			}
			previous = i
		}
		if e.is(i, "END") {
			open--
		}
		if open == 0 && i < s.hi-1 {
			return nil
		}
	}
	return all
}

// jsonResult returns the expression that a subquery selects. ok is false if that cannot be JSON, or
// if encoding it could change which row the subquery finds.
func (e *editor) jsonResult(query span) (value span, ok bool) {
	value.lo = e.find(query, "SELECT") + 1
	if e.is(value.lo, "DISTINCT", "ALL") {
		value.lo++
	}
	if value.lo >= query.hi || e.find(query, "UNION", "INTERSECT", "EXCEPT") < query.hi {
		return value, false
	}

	ends := []string{"FROM", "WHERE", "GROUP", "HAVING", "ORDER", "LIMIT"}
	value.hi = e.find(span{value.lo, query.hi}, ends...)
	for value.hi < query.hi && e.is(value.hi-1, "DISTINCT") { // IS DISTINCT FROM
		value.hi = e.find(span{value.hi + 1, query.hi}, ends...)
	}
	clauses := span{e.find(span{value.hi, query.hi}, "ON", "WHERE", "GROUP", "HAVING", "ORDER"),
		e.find(query, "LIMIT")}
	alias := ""
	if last := value.hi - 1; last > value.lo && e.isAlias(last) {
		alias, value.hi = e.tokens[last].unquote(), last
		if e.is(last-1, "AS") {
			value.hi--
		}
	}
	return value, e.makesJSON(value) && !e.refersToResult(clauses, alias)
}

// isAlias reports whether token i, which ends a result column, is its name.
func (e *editor) isAlias(i int) bool {
	endsValue := e.is(i-1, ")", "END") || e.tokens[i-1].text[0] == '\''
	return e.is(i-1, "AS") || endsValue && !e.is(i, ")", "END", "ISNULL", "NOTNULL")
}

// makesJSON reports whether s has a JSON function, or the operator ->.
func (e *editor) makesJSON(s span) bool {
	for i := s.lo; i < s.hi; i++ {
		if e.is(i+1, "(") && strings.HasPrefix(strings.ToLower(e.tokens[i].text), "json") ||
			e.is(i, "-") && e.is(i+1, ">") && !e.is(i+2, ">") {
			return true
		}
	}
	return false
}

// refersToResult reports whether the clauses of a query may name its column, or its number.
func (e *editor) refersToResult(clauses span, alias string) bool {
	for i := clauses.lo; i < clauses.hi; i++ {
		t := e.tokens[i]
		if t.is("1") && e.is(i-1, "BY", ",") && t.depth == e.tokens[clauses.lo].depth ||
			alias != "" && strings.EqualFold(t.unquote(), alias) && !e.is(i-1, ".") {
			return true
		}
	}
	return false
}
