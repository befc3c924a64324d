package compose

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
	"unicode/utf8"
)

// Limits in bytes.
const (
	maxHeader = 256 << 10 // that is parsed
	foldAt    = 78
	maxLine   = 998 // RFC 5322
	wordBytes = 39  // in one encoded word, so that a subject has the short lines of RFC 2047
)

// A header keeps the order and the text of its fields, on which signatures depend. Unlike that of
// net/mail, it also has room for malformed lines: such mail must still reach its handler.
type header []field

type field struct {
	name string // in lower case; empty if the line is malformed
	text []byte // with the name and all line ends
}

// parseHeader returns the fields before the first empty line, and their size.
func parseHeader(raw []byte) (h header, size int) {
	start := 0
	for line := range bytes.Lines(raw[:min(len(raw), maxHeader)]) {
		if string(line) == "\r\n" || string(line) == "\n" {
			break
		}
		if len(h) == 0 || line[0] != ' ' && line[0] != '\t' {
			start = size
			h = append(h, field{name: parseName(line)})
		}
		size += len(line)
		h[len(h)-1].text = raw[start:size]
	}
	return h, size
}

func parseName(line []byte) string {
	name, _, found := bytes.Cut(line, []byte(":"))
	name = bytes.TrimRight(name, " \t")
	if !found || bytes.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return ""
	}
	return strings.ToLower(string(name))
}

var unfolder = strings.NewReplacer("\r", "", "\n", "", "\x00", "")

func (f field) value() string {
	_, value, _ := strings.Cut(string(f.text), ":")
	return strings.ToValidUTF8(strings.Trim(unfolder.Replace(value), " \t"), "\uFFFD")
}

func (h header) values(name string) (all []string) {
	for _, f := range h {
		if f.name == name {
			all = append(all, f.value())
		}
	}
	return all
}

func (h header) has(name string) bool { return h.values(name) != nil }

// value returns that of the first field with a name, or "".
func (h header) value(name string) string { return append(h.values(name), "")[0] }

func (h *header) remove(names ...string) {
	*h = slices.DeleteFunc(*h, func(f field) bool { return slices.Contains(names, f.name) })
}

func (h *header) add(name, value string) { *h = append(*h, newField(name, value)) }

// newField folds a value at its spaces. Every field that we write passes here and loses its line
// breaks. Otherwise a visitor's input could begin another field, or the body.
func newField(name, value string) field {
	text := []byte(name + ":")
	lineStart := 0
	for i, word := range strings.Split(oneLine(value), " ") {
		if i > 0 && strings.TrimSpace(word) != "" && len(text)-lineStart+len(word) >= foldAt {
			text = append(text, "\r\n"...)
			lineStart = len(text)
		}
		text = append(text, " "+word...)
	}
	return field{strings.ToLower(name), append(text, "\r\n"...)}
}

// addText is add for free text. Package mime would not encode ASCII that cannot be folded.
func (h *header) addText(name, text string) {
	text = oneLine(text)
	lines := bytes.Split(newField(name, text).text, []byte("\r\n"))
	isLong := func(line []byte) bool { return len(line) > maxLine }
	if !isASCII(text) || slices.ContainsFunc(lines, isLong) {
		text = encodeWords(text)
	}
	h.add(name, text)
}

func isASCII(text string) bool { return utf8.RuneCountInString(text) == len(text) }

func encodeWords(text string) string {
	var words []string
	for _, piece := range splitText(text, wordBytes) {
		words = append(words, "=?utf-8?b?"+base64.StdEncoding.EncodeToString([]byte(piece))+"?=")
	}
	return strings.Join(words, " ")
}

// splitText returns pieces of at most size bytes. It splits no character, because readers decode
// each piece alone.
func splitText(text string, size int) (pieces []string) {
	start := 0
	for i, r := range text {
		if i+utf8.RuneLen(r)-start > size {
			pieces = append(pieces, text[start:i])
			start = i
		}
	}
	return append(pieces, text[start:])
}

// text lacks the empty line that ends a header.
func (h header) text() (text []byte) {
	for _, f := range h {
		text = append(text, f.text...)
	}
	return text
}

// withCRLF ends each line as SMTP does. Servers disagree about a bare CR or LF, so one could
// otherwise see a field, or the end of the message, where we see none.
func withCRLF(text []byte) []byte {
	out := make([]byte, 0, len(text)+len(text)/32)
	for i, c := range text {
		switch {
		case c == '\n' && i > 0 && text[i-1] == '\r':
		case c == '\r' || c == '\n':
			out = append(out, '\r', '\n')
		default:
			out = append(out, c)
		}
	}
	return out
}
