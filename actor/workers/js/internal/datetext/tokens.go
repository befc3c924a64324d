package datetext

import (
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The kinds of token besides single characters, which stand for themselves.
const (
	end rune = -iota
	number
	word
	space
)

type token struct {
	kind  rune
	text  string
	value int // of a number's first nine significant digits
}

func isSpace(r rune) bool { return unicode.IsSpace(r) && r != '\u0085' || r == '\ufeff' }

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

func isLetter(r rune) bool { return r >= 'A' && !isSpace(r) }

// next returns the first token of a text. A comment in parentheses is one token.
func next(text string) token {
	r, size := utf8.DecodeRuneInString(text)
	span := func(belongs func(rune) bool) string {
		return text[:len(text)-len(strings.TrimLeftFunc(text, belongs))]
	}

	switch {
	case text == "" || r == 0:
		return token{kind: end}
	case isDigit(r):
		t := token{kind: number, text: span(isDigit)}
		for i := 0; i < len(t.text) && t.value < 1e8; i++ {
			t.value = 10*t.value + int(t.text[i]-'0')
		}
		return t
	case isLetter(r):
		return token{kind: word, text: span(isLetter)}
	case isSpace(r):
		return token{kind: space, text: span(isSpace)}
	case r == '(':
		for depth := 1; depth > 0 && size < len(text); size++ {
			switch text[size] {
			case '(':
				depth++
			case ')':
				depth--
			}
		}
	}
	return token{kind: r, text: text[:size]}
}

// scanner reads a text's tokens, and shows the next one.
type scanner struct {
	token
	rest string
}

func (s *scanner) take() token {
	t := s.token
	s.token = next(s.rest)
	s.rest = s.rest[len(s.text):]
	return t
}

func (s *scanner) skip(kind rune) bool {
	if s.kind != kind {
		return false
	}
	s.take()
	return true
}

// takeNumber takes a number of so many digits, if it lies within a range.
func (s *scanner) takeNumber(digits, least, most int) (n int, ok bool) {
	if s.kind != number || len(s.text) != digits || s.value < least || s.value > most {
		return 0, false
	}
	return s.take().value, true
}

func (t token) isWord(text string) bool { return t.kind == word && strings.EqualFold(t.text, text) }

// sign returns 1 for +, -1 for -, and 0 for any other token.
func (t token) sign() int {
	switch t.kind {
	case '+':
		return 1
	case '-':
		return -1
	}
	return 0
}

// milliseconds reads a number as the digits after a point.
func (t token) milliseconds() int {
	return int(float64(t.value) * 1000 / math.Pow10(min(len(t.text), 9)))
}
