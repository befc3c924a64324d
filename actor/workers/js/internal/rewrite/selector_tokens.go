package rewrite

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

func (p *parser) skip(prefix string) (ok bool) {
	p.rest, ok = strings.CutPrefix(p.rest, prefix)
	return ok
}

// close skips a closing bracket. In CSS the end of the input closes all brackets.
func (p *parser) close(bracket string) bool { return p.rest == "" || p.skip(bracket) }

// skipSpace also skips comments. It reports whether there was a space.
func (p *parser) skipSpace() (spaced bool) {
	for {
		rest := strings.TrimLeft(p.rest, spaces)
		spaced, p.rest = spaced || len(rest) < len(p.rest), rest
		if !p.skip("/*") {
			return spaced
		}
		_, p.rest, _ = strings.Cut(p.rest, "*/")
	}
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// readName returns an identifier, or "" if none follows.
func (p *parser) readName() string {
	start := strings.TrimPrefix(p.rest, "-")
	if start == "" || isDigit(start[0]) || !continuesName(start[0]) {
		return ""
	}
	var name []byte
	for p.rest != "" && continuesName(p.rest[0]) {
		name = p.appendCharacter(name)
	}
	return string(name)
}

func continuesName(c byte) bool {
	return isLetter(c) || isDigit(c) || c == '-' || c == '_' || c == '\\' || c >= utf8.RuneSelf
}

func (p *parser) readString() string {
	quote := p.rest[:1]
	p.rest = p.rest[1:]
	var value []byte
	for !p.close(quote) {
		if p.rest[0] == '\n' {
			p.fail(errAttribute)
		} else if !p.skip("\\\n") {
			value = p.appendCharacter(value)
		}
	}
	return string(value)
}

// appendCharacter reads one byte, or one escape.
func (p *parser) appendCharacter(b []byte) []byte {
	escaped := p.skip(`\`)
	head := p.rest[:min(len(p.rest), 6)]
	digits := len(head) - len(strings.TrimLeft(head, "0123456789abcdefABCDEF"))
	switch {
	case p.rest == "":
		return utf8.AppendRune(b, utf8.RuneError)
	case !escaped || digits == 0:
		b, p.rest = append(b, p.rest[0]), p.rest[1:]
		return b
	}
	code, _ := strconv.ParseInt(head[:digits], 16, 32) // six digits fit
	if p.rest = p.rest[digits:]; p.rest != "" && isSpace(p.rest[0]) {
		p.rest = p.rest[1:]
	}
	return utf8.AppendRune(b, rune(code))
}
