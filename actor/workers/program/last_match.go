package program

import (
	"bytes"
	"regexp"
	"unicode"
	"unicode/utf8"
)

// Each of these begins with a literal, so that the search skips most of a large bundle.
var (
	regExpName = regexp.MustCompile(`RegExp\b`)

	// What follows or precedes RegExp in a read, or in a test for a property.
	readAfter = regexp.MustCompile(
		`^["']?\]?\s*(\??\.\s*(\$[1-9_]|input|last(Match|Paren)|(left|right)Context)\b|(\?\.)?\[)`)
	readBefore = regexp.MustCompile(`(\}\s*=|["'\x60]\s*in)\s*(\w+\.)?$`)

	// What follows RegExp where it is assigned or passed on.
	valueAfter = regexp.MustCompile(`^[ \t]*([,;:)}\]|&?\r\n]|$)`)

	// Reads from any object. The first must follow a name, unlike that in "$1.$2".
	groupRead  = regexp.MustCompile(`\.\$[1-9_]\b`)
	nameBefore = regexp.MustCompile(
		`(^|[^\w$"'\x60./\\])([A-Za-z_][\w$]*|\$[A-Za-z_]*)(\.\w+)*\??$`)
	otherReads = []*regexp.Regexp{
		regexp.MustCompile(`\.l(astMatch|astParen|eftContext)\b`),
		regexp.MustCompile(`\.rightContext\b`),
		regexp.MustCompile(`\["\$([1-9_&+'\x60]"\]|"\s*\+)`),
		regexp.MustCompile(`\['\$([1-9_&+\x60]'\]|'\s*\+)`),
		regexp.MustCompile(`\[\x60\$\$\{`),
	}
)

// MayReadLastMatch reports whether code may read a legacy property of RegExp, such as $1: directly,
// or from any object if RegExp may have another name. A wrong yes only makes matches a little
// slower.
func MayReadLastMatch(code []byte) bool {
	hasAlias := false
	for _, at := range regExpName.FindAllIndex(code, -1) {
		before, after := textBefore(code, at[0]), code[at[1]:min(at[1]+nearby, len(code))]
		if endsInName(before) {
			continue
		}
		isValue := valueAfter.Match(after)
		if readAfter.Match(after) || isValue && readBefore.Match(before) {
			return true
		}
		hasAlias = hasAlias || isValue && !bytes.HasSuffix(before, []byte("instanceof ")) &&
			!bytes.HasSuffix(before, []byte("[object "))
	}
	if !hasAlias {
		return false
	}

	for _, at := range groupRead.FindAllIndex(code, -1) {
		if nameBefore.Match(textBefore(code, at[0])) {
			return true
		}
	}
	for _, read := range otherReads {
		if read.Match(code) {
			return true
		}
	}
	return false
}

// nearby is how many bytes around a word are examined.
const nearby = 40

func textBefore(code []byte, end int) []byte { return code[max(end-nearby, 0):end] }

func endsInName(b []byte) bool {
	r, _ := utf8.DecodeLastRune(b)
	return r == '_' || r == '$' || unicode.IsLetter(r) || unicode.IsDigit(r)
}
