package rewrite

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

// Comparison is a place where a statement orders a parameter against a column.
type Comparison struct {
	Parameter int    // from 1, as SQLite numbers them
	Column    string // without quotes; or the name of the function, if IsNumber
	IsNumber  bool   // the operand is a call of unixepoch or julianday
}

// FindComparisons returns the uses of <, <=, >, >= and BETWEEN in the first statement of text that
// have a parameter on one side. It omits those whose other side might be something else than it
// seems, such as an alias, and all of them if the statement tells types apart with typeof.
func FindComparisons(text string) (found []Comparison) {
	tokens, _, ok := splitStatement(text)
	s := &Limited{tokens: tokens}
	t := tokenList(tokens)
	if !ok || !s.numberParameters() || t.has("typeof") {
		return nil
	}

	for i, p := range t {
		if !p.isParameter() {
			continue
		}
		n, _ := strconv.Atoi(strings.TrimSpace(p.text[1:])) // numberParameters has written it
		for _, at := range t.findOperands(i) {
			isCall := t.at(at + 1).is("(")
			switch name := t[at].unquote(); {
			case isCall && t[at].is("unixepoch", "julianday"):
				found = append(found, Comparison{n, name, true})
			case !isCall && t[at].text[0] != '\'' && !t.definesName(name):
				found = append(found, Comparison{n, name, false})
			}
		}
	}
	return found
}

type tokenList []token

// at returns token i, or an empty token beyond the ends.
func (t tokenList) at(i int) token {
	if i < 0 || i >= len(t) {
		return token{}
	}
	return t[i]
}

func (t tokenList) has(word string) bool {
	return slices.ContainsFunc(t, func(t token) bool { return t.is(word) })
}

// findOperands returns where the columns and functions are named that parameter i is ordered
// against.
func (t tokenList) findOperands(i int) []int {
	if t.at(i-1).is("(") && t.at(i+1).is(",") { // (at, id) > (?, ?)
		i--
	}
	between := i - 1
	if t.at(i - 1).is("AND") {
		between = i - 3
	}

	switch {
	case t.at(between).is("BETWEEN") && t.at(between-1).is("NOT"):
		return t.operandsEndingAt(between - 2)
	case t.at(between).is("BETWEEN"):
		return t.operandsEndingAt(between - 1)
	case t.at(i-1).is("=") && t.at(i-2).is("<", ">"):
		return t.operandsEndingAt(i - 3)
	case t.at(i-1).is("<", ">"):
		return t.operandsEndingAt(i - 2)
	case t.at(i+1).is("<", ">") && t.at(i+2).is("="):
		return t.operandAt(i + 3)
	case t.at(i+1).is("<", ">", "BETWEEN"):
		return t.operandAt(i + 2)
	}
	return nil
}

// operandAt returns the name of the column or function that begins at token i.
func (t tokenList) operandAt(i int) []int {
	for t.at(i + 1).is(".") {
		i += 2
	}
	if i >= len(t) || t.at(i+1).is("|") {
		return nil
	}
	return []int{i}
}

// operandsEndingAt returns the names in the arithmetic expression that ends with token i.
func (t tokenList) operandsEndingAt(i int) (names []int) {
	for ; i >= 0; i -= 2 {
		if t[i].is(")") {
			for depth := t[i].depth - 1; t[i].depth > depth; {
				i--
			}
			if t.at(i-1).is("min", "max", "coalesce", "ifnull") || !t.isCall(i) {
				names = append(names, t.operandAt(i+1)...)
			}
			if t.isCall(i) {
				i--
			}
		}
		names = append(names, i)
		for t.at(i - 1).is(".") {
			i -= 2
		}

		if t.at(i - 1).is("|") { // concatenation gives text
			return nil
		} else if !t.at(i-1).is("+", "-", "*", "/") {
			break
		}
	}
	return names
}

// isCall reports whether the parenthesis at i opens the arguments of a function.
func (t tokenList) isCall(i int) bool {
	return i > 0 && t[i-1].kind == sqlscan.Word && !t[i-1].isParameter() &&
		!t[i-1].is("WHERE", "AND", "OR", "NOT", "ON", "WHEN", "HAVING", "SELECT")
}

// definesName reports whether name may be an alias, or a column of a WITH.
func (t tokenList) definesName(name string) bool {
	for i, token := range t {
		if token.is("AS") && t.at(i-1).is(")") && t.at(i+1).is("(", "NOT", "MATERIALIZED") ||
			t.at(i-1).is("AS", ")", "END") && strings.EqualFold(token.unquote(), name) {
			return true
		}
	}
	return false
}
