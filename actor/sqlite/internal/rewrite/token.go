package rewrite

import "strings"

// token is a token of SQL other than white space or a comment.
type token struct {
	text  string
	gap   string // the white space and comments before it
	rest  int    // bytes of the text from the token on
	depth int    // of the parentheses around it
}

// is reports whether t is one of some keywords or symbols.
func (t token) is(words ...string) bool {
	for _, w := range words {
		if strings.EqualFold(t.text, w) {
			return true
		}
	}
	return false
}

func (t token) isParameter() bool { return strings.IndexByte("?:@$#", t.text[0]) >= 0 }

// unquote returns the name for which t stands.
func (t token) unquote() string {
	switch q := t.text[:1]; q {
	case "[":
		return t.text[1 : len(t.text)-1]
	case `"`, "'", "`":
		return strings.ReplaceAll(t.text[1:len(t.text)-1], q+q, q)
	}
	return t.text
}

// splitStatement returns the tokens of the first statement of text, and the text behind it. ok is
// false if a quote or a parenthesis has no partner.
func splitStatement(text string) (tokens []token, tail string, ok bool) {
	depth := 0
	for {
		gap := measureGap(text)
		if gap == len(text) || text[gap] == 0 { // SQLite reads no further than a NUL
			return tokens, "", depth == 0
		}
		n := measureToken(text[gap:])
		if n == 0 {
			return nil, "", false
		}
		t := token{text: text[gap : gap+n], gap: text[:gap], rest: len(text) - gap, depth: depth}
		text = text[gap+n:]
		switch t.text {
		case ";":
			if len(tokens) > 0 {
				return tokens, text, depth == 0
			}
			continue
		case "(":
			depth++
		case ")":
			if depth--; depth < 0 {
				return nil, "", false
			}
		}
		tokens = append(tokens, t)
	}
}

// measureGap returns the size of the white space and comments that begin text.
func measureGap(text string) int {
	for rest := text; ; {
		switch rest = strings.TrimLeft(rest, " \t\r\n\f"); {
		case strings.HasPrefix(rest, "--"):
			_, rest, _ = strings.Cut(rest, "\n")
		case strings.HasPrefix(rest, "/*"):
			_, rest, _ = strings.Cut(rest[2:], "*/")
		case strings.HasPrefix(rest, "\ufeff"):
			rest = rest[len("\ufeff"):]
		default:
			return len(text) - len(rest)
		}
	}
}

// measureToken returns the size of the token that begins text, or 0 for a quote without its end.
func measureToken(text string) int {
	n := 1
	switch c := text[0]; {
	case c == '[':
		return strings.IndexByte(text, ']') + 1
	case c == '\'', c == '"', c == '`':
		for ; n < len(text); n++ {
			if text[n] == c {
				if n++; n == len(text) || text[n] != c {
					return n
				}
			}
		}
		return 0
	case c == '?':
		for n < len(text) && isDigit(text[n]) {
			n++
		}
	case isWordByte(c), c == ':', c == '@', c == '#':
		for n < len(text) && isWordByte(text[n]) {
			n++
		}
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isWordByte(c byte) bool {
	return c >= 0x80 || c == '_' || c == '$' || isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'z'
}

// join returns the text of tokens, with the gaps between them.
func join(tokens []token) string {
	var b strings.Builder
	for i, t := range tokens {
		if i > 0 {
			b.WriteString(t.gap)
		}
		b.WriteString(t.text)
	}
	return b.String()
}
