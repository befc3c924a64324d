package transfer

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// A header is the text before an entity's first empty line.
type header []byte

func splitHeader(raw []byte) (h header, body []byte) {
	size := 0
	for line := range bytes.Lines(raw) {
		if len(bytes.TrimRight(line, "\r\n")) == 0 {
			return raw[:size], raw[size+len(line):]
		}
		size += len(line)
	}
	return raw, nil
}

// fields returns the name of each field in lower case, and all its lines.
func (h header) fields() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		start, end := 0, 0
		for line := range bytes.Lines(h) {
			end += len(line)
			if end < len(h) && (h[end] == ' ' || h[end] == '\t') {
				continue
			}

			name, _, _ := bytes.Cut(h[start:end], []byte(":"))
			if !yield(strings.ToLower(string(bytes.TrimSpace(name))), h[start:end]) {
				return
			}
			start = end
		}
	}
}

// value returns that of the first field with a name, or "".
func (h header) value(name string) string {
	for n, field := range h.fields() {
		if n == name {
			_, value := unfold(field)
			return value
		}
	}
	return ""
}

var unfolder = strings.NewReplacer("\r", "", "\n", "")

func unfold(field []byte) (name, value string) {
	name, value, _ = strings.Cut(unfolder.Replace(string(field)), ":")
	return name, strings.Trim(value, " \t")
}

// writeHeader replaces the Content-Transfer-Encoding, unless encoding is empty.
func (w *writer) writeHeader(h header, at place, encoding string) {
	for name, field := range h.fields() {
		if encoding == "" || name != "content-transfer-encoding" {
			w.writeField(name, field, at)
		}
	}

	if encoding == "" {
		return
	}
	if at.isMessage && h.value("mime-version") == "" {
		w.writeLine([]byte("MIME-Version: 1.0"))
	}
	w.writeLine([]byte("Content-Transfer-Encoding: " + encoding))
}

func (w *writer) writeField(name string, field []byte, at place) {
	// No extension declares another charset than UTF-8, or the header of an attached message.
	// Relays take both for 8-bit text.
	isUTF8 := utf8.Valid(field) && !at.isEnclosed
	switch {
	case isASCII(field), !isUTF8 && w.offers.EightBitMIME:
	case isUTF8 && w.offers.SMTPUTF8:
		w.hasUTF8 = true
	default:
		givenName, value := unfold(field)
		converted := []byte(givenName + ": " + encodeValue(name, value))
		if !isASCII(converted) {
			w.refusal = ErrUTF8
		}
		w.fold(converted, encodedLine)
		return
	}

	for line := range lines(field) {
		w.fold(bytes.TrimRight(line, "\r"), maxLine)
	}
}

// fold writes a line in pieces of at most width bytes, if it has blanks to break at. A word that
// exceeds maxLine is continued after a space.
func (w *writer) fold(line []byte, width int) {
	const blanks = " \t"
	var indent []byte
	for len(indent)+len(line) > width {
		room := maxLine - len(indent)
		start := line[:min(len(line), room+1)]
		word := len(start) - len(bytes.TrimLeft(start, blanks))
		end := bytes.LastIndexAny(start[:width+1-len(indent)], blanks)
		if end <= word {
			end = word + bytes.IndexAny(start[word:], blanks)
		}
		if end <= word && len(line) <= room {
			break
		}

		var next []byte
		if end <= word {
			next = []byte(" ")
			for end = room; end > room-utf8.UTFMax && !utf8.RuneStart(line[end]); {
				end--
			}
		}
		w.writeLine(slices.Concat(indent, line[:end]))
		indent, line = next, line[end:]
	}
	w.writeLine(slices.Concat(indent, line))
}
