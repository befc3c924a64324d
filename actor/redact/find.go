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
	startBlock     = 16 // see addBlock
	shortestQuoted = 40 // of a quoted text that may have been cut
)

// maxDecodings is how many encodings may wrap each other, such as a URL in JSON in a quoted error.
const maxDecodings = 3

// finder finds secrets in texts. It decodes the text, because a secret has too many encodings to
// list: clients differ in which bytes they escape, and in the case of the digits.
type finder struct {
	starts map[string]start // by the first blocks of each form: see addBlock
	filter [1 << 14]bool    // by the hash of the first four bytes; it saves most lookups
	marks  map[string]bool  // the names of the secrets
}

// start describes the forms that begin with the same blocks. A search follows the blocks of the
// text, so it stays fast if many secrets begin alike, as URLs and the keys of one service do.
type start struct {
	ending  []form // those without another whole block
	longest form
}

// addBlock returns the length of the next longer start. Only whole blocks of a start are compared.
// Otherwise a reader of records could find a secret letter by letter: by putting each guess into a
// request's path, and looking which one is hidden.
func addBlock(n int) int { return n + min(n, startBlock) }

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
	f := &finder{starts: map[string]start{}, marks: map[string]bool{}}
	for i := range all {
		f.marks[all[i].name] = true
		for _, text := range listForms(all[i].value) {
			f.addForm(form{text, &all[i]})
		}
	}
	return f
}

func (f *finder) addForm(x form) {
	f.filter[hashHead(x.text)] = true
	for n := shortestSecret; n <= len(x.text); n = addBlock(n) {
		s := f.starts[x.text[:n]]
		if addBlock(n) > len(x.text) {
			s.ending = append(s.ending, x)
		}
		if len(x.text) > len(s.longest.text) {
			s.longest = x
		}
		f.starts[x.text[:n]] = s
	}
}

func hashHead(text string) uint32 {
	return binary.LittleEndian.Uint32([]byte(text[:4])) * 2654435761 >> 18
}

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
		if !f.filter[hashHead(text[i:])] {
			continue
		}
		if m := f.findAt(text, i, hides); m.end > max(i, markEnd) {
			found = append(found, m)
		}
	}
	return found
}

// findAt returns the longest secret, or start of one, at text[at:]. Without one, it is empty.
func (f *finder) findAt(text string, at int, hides func(*secret) bool) (m match) {
	var longest form
	known := 0
	for n := shortestSecret; at+n <= len(text); n = addBlock(n) {
		s, ok := f.starts[text[at:at+n]]
		if !ok {
			break
		}
		longest, known = s.longest, n
		for _, x := range s.ending {
			if at+len(x.text) > m.end && strings.HasPrefix(text[at:], x.text) && hides(x.secret) {
				m = match{at, at + len(x.text), x.secret.name}
			}
		}
	}
	if known < shortestStart || m.end >= at+known || !hides(longest.secret) {
		return m
	}
	// What may be a part of the next block is hidden too, without being compared.
	end, limit := at+known, min(len(text), at+min(len(longest.text), addBlock(known))-1)
	for ; end < limit && !isCut(text, at, end); end++ {
		c := text[end : end+1]
		if strings.Contains(" \n\"'", c) && !strings.Contains(longest.text, c) {
			break
		}
	}
	if known < longStart && !isCut(text, at, end) {
		return m
	}
	return match{at, end, longest.secret.name}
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

// isCut reports whether text[start:end] ends where a longer value may have been cut.
func isCut(text string, start, end int) bool {
	rest := text[end:]
	if after, ok := strings.CutPrefix(rest, "%"); ok { // the cut may split an escape
		rest = strings.TrimLeft(after, "0123456789ABCDEFabcdef")
	}
	if strings.HasPrefix(rest, "... (cut)") { // the end of a long line of console.log
		return true
	}

	opening := end - shortestQuoted
	return strings.HasPrefix(rest, "…") || strings.HasPrefix(rest, `"`) && opening >= 0 &&
		!strings.Contains(text[min(opening+len("%00"), start):start], `"`)
}
