package rewrite

import "strings"

// LikeOnBlobs returns a statement in which LIKE and GLOB read blobs as text, or "" if it needs no
// change. The driver's build has SQLITE_LIKE_DOESNT_MATCH_BLOBS. A concatenation makes text of both
// operands.
//
// No index serves a concatenation, so a column stays as it is if isIndexed says that one may serve
// the operator.
func LikeOnBlobs(text string, isIndexed func(column, operator string) bool) string {
	e := newEditor(text)
	for i := 1; i+1 < len(e.tokens); i++ {
		operator := span{i, i + 1}
		negated := e.is(i-1, "NOT")
		if negated {
			operator.lo--
		}
		if !e.is(i, "LIKE", "GLOB") || !e.endsOperand(operator.lo-1) {
			continue
		}

		column := e.tokens[e.operandName(i-1)].unquote()
		if negated || !isIndexed(column, strings.ToUpper(e.tokens[i].text)) {
			e.wrap(operator, " || '' ", " '' || ")
		}
	}
	return e.result()
}

// endsOperand reports whether a LIKE after token i is an operator, instead of a name.
func (e *editor) endsOperand(i int) bool {
	return i >= 0 && !e.is(i, "(", ",", ".", "=", "SELECT", "FROM", "JOIN", "INTO", "UPDATE", "SET",
		"AS", "ON", "WHERE", "AND", "OR", "WHEN", "BY")
}

// operandName returns the column's name, if the operand that ends with token i is a column.
func (e *editor) operandName(i int) int {
	for {
		switch {
		case i >= 2 && e.is(i-1, "COLLATE"):
			i -= 2
		case i >= 1 && e.is(i, ")"):
			i--
		default:
			return i
		}
	}
}
