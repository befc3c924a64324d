package redact

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// Lengths in bytes.
const (
	shortestSecret = 4  // shorter values are part of any text
	longSecret     = 16 // a shorter value, or line of a value, may be a common word

	// Errors that the application gets cut long values, as with %.40q, and must keep their secrets.
	// So the start of a secret counts if it has longStart bytes, or shortestStart before a cut.
	longStart      = 32
	shortestStart  = 8
	shortestQuoted = 40 // of a quoted text that may have been cut
)

// maxDecodings is how many encodings may wrap each other, such as a URL in JSON in a quoted error.
const maxDecodings = 3

// finder finds secrets in texts. It decodes the text, because a secret has too many encodings to
// list: clients differ in which bytes they escape, and in the case of the digits.
type finder struct {
	forms  map[uint32][]form // by their first four bytes
	filter [1 << 14]bool     // by the hash of those; it saves most lookups
	marks  map[string]bool   // the names of the secrets
}

// form is a text that reveals a secret.
type form struct {
	text   string
	secret *secret
}

// match is the place of a secret in a text.
type match struct {
	start, end int
	name       string
}

const markStart = "[secret "

func newFinder(all []secret) *finder {
	f := &finder{forms: map[uint32][]form{}, marks: map[string]bool{}}
	for i := range all {
		f.marks[all[i].name] = true
		for _, text := range listForms(all[i].value) {
			head := readHead(text)
			f.forms[head] = append(f.forms[head], form{text, &all[i]})
			f.filter[hashHead(head)] = true
		}
	}
	return f
}

func readHead(text string) uint32 { return binary.LittleEndian.Uint32([]byte(text[:4])) }
func hashHead(head uint32) uint32 { return head * 2654435761 >> 18 }

// listForms returns the texts to look for. The console prints the lines of a key apart, SQL doubles
// quotes, and the names of hosts and headers are in lower case. A value may have escapes of its
// own, which the decoding of a text removes too.
func listForms(value string) (all []string) {
	value = strings.TrimSpace(value)
	texts := []string{value, strings.ReplaceAll(value, "'", "''")}
	if len(value) >= longSecret {
		texts = append(texts, strings.ToLower(value))
	}
	for line := range strings.Lines(value) {
		if line = strings.TrimSpace(line); len(line) >= longSecret {
			texts = append(texts, line)
		}
	}
	for _, text := range texts {
		for i := 0; i <= maxDecodings && len(text) >= shortestSecret; i++ {
			all = append(all, foldPlus(text))
			text, _ = decodeEscapes(text)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// foldPlus makes + and the space equal. A query writes one for the other, and reading a query turns
// the + of a secret that was not escaped into a space.
func foldPlus(text string) string { return strings.ReplaceAll(text, "+", " ") }

// replace replaces the secrets for which hides reports true. Of secrets that overlap, nothing
// stays.
func (f *finder) replace(text string, hides func(*secret) bool) string {
	found := f.findAll(text, hides, maxDecodings)
	if len(found) == 0 {
		return text
	}
	slices.SortStableFunc(found, func(a, b match) int {
		return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(b.end, a.end))
	})
	var b strings.Builder
	done := 0
	for _, m := range found {
		if m.start >= done {
			b.WriteString(text[done:m.start] + markStart + m.name + "]")
		}
		done = max(done, m.end)
	}
	return b.String() + text[done:]
}

// findAll searches text, and what it is after each of so many decodings.
func (f *finder) findAll(text string, hides func(*secret) bool, decodings int) []match {
	found := f.findPlain(foldPlus(text), hides)
	if decodings == 0 {
		return found
	}
	if decoded, escapes := decodeEscapes(text); len(escapes) > 0 {
		for _, m := range f.findAll(decoded, hides, decodings-1) {
			found = append(found, match{escapes.locate(m.start), escapes.locate(m.end), m.name})
		}
	}
	return found
}

func (f *finder) findPlain(text string, hides func(*secret) bool) (found []match) {
	markEnd := 0 // a text may be redacted twice, and the name in a mark is not a secret
	for i := 0; i+shortestSecret <= len(text); i++ {
		if text[i] == '[' {
			markEnd = max(markEnd, i+f.measureMark(text[i:]))
		}
		head := readHead(text[i:])
		if !f.filter[hashHead(head)] {
			continue
		}
		for _, x := range f.forms[head] {
			n := countCommon(text[i:], x.text)
			if (n == len(x.text) || n >= longStart || n >= shortestStart && isCut(text, i, i+n)) &&
				i+n > markEnd && hides(x.secret) {
				found = append(found, match{i, i + n, x.secret.name})
			}
		}
	}
	return found
}

// measureMark returns the length of "[secret NAME" if text begins with that, or else 0.
func (f *finder) measureMark(text string) int {
	if rest, ok := strings.CutPrefix(text, markStart); ok {
		if n := strings.IndexAny(rest, "] "); n > 0 && f.marks[rest[:n]] {
			return len(markStart) + n
		}
	}
	return 0
}

func countCommon(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// isCut reports whether text[start:end] ends where a longer value may have been cut.
func isCut(text string, start, end int) bool {
	rest := text[end:]
	if after, ok := strings.CutPrefix(rest, "%"); ok { // the cut may split an escape
		rest = strings.TrimLeft(after, "0123456789ABCDEFabcdef")
	}
	opening := end - shortestQuoted
	return strings.HasPrefix(rest, "…") || strings.HasPrefix(rest, `"`) && opening >= 0 &&
		!strings.Contains(text[min(opening+len("%00"), start):start], `"`)
}
