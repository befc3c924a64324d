package rewrite

import "strings"

// editor inserts text around the tokens of a statement.
type editor struct {
	tokens        []token
	before, after map[int]string // by the token's index
}

// span is the tokens from lo up to hi.
type span struct{ lo, hi int }

// newEditor reads one statement, which may have semicolons within it, as CREATE TRIGGER has.
func newEditor(text string) *editor {
	e := &editor{before: map[int]string{}, after: map[int]string{}}
	for text != "" {
		tokens, tail, ok := splitStatement(text)
		if !ok {
			return &editor{}
		}
		e.tokens = append(e.tokens, tokens...)
		if text = tail; text != "" {
			e.tokens = append(e.tokens, token{text: ";"})
		}
	}
	return e
}

// is reports whether token i exists, and is one of some keywords or symbols.
func (e *editor) is(i int, words ...string) bool {
	return i >= 0 && i < len(e.tokens) && e.tokens[i].is(words...)
}

// inside returns what stands between the parenthesis i and its partner.
func (e *editor) inside(i int) span {
	hi := i + 1
	for !e.is(hi, ")") || e.tokens[hi].depth != e.tokens[i].depth+1 {
		hi++
	}
	return span{i + 1, hi}
}

// find returns the first of some words that has no parentheses around it within s, or else s.hi.
func (e *editor) find(s span, words ...string) int {
	for i := s.lo; i < s.hi; i++ {
		if e.tokens[i].depth == e.tokens[s.lo].depth && e.is(i, words...) {
			return i
		}
	}
	return s.hi
}

// wrap puts text around s, and within what is there already.
func (e *editor) wrap(s span, before, after string) {
	e.before[s.lo] += before
	e.after[s.hi-1] = after + e.after[s.hi-1]
}

// result returns the edited statement, or "" if nothing was inserted.
func (e *editor) result() string {
	if len(e.before) == 0 {
		return ""
	}
	var b strings.Builder
	for i, t := range e.tokens {
		b.WriteString(t.gap + e.before[i] + t.text + e.after[i])
	}
	return b.String()
}
