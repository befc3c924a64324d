package transfer

import (
	"bytes"
	"encoding/base64"
	"iter"
	"slices"
)

const (
	encodedLine = 76 // RFC 2045
	hexDigits   = "0123456789ABCDEF"
)

// lines returns the lines of a text without their ends.
func lines(text []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for line := range bytes.Lines(text) {
			if !yield(trimLineEnd(line)) {
				return
			}
		}
	}
}

// trimLineEnd removes one CR LF or LF. Any other CR is content.
func trimLineEnd(text []byte) []byte {
	if line, ok := bytes.CutSuffix(text, []byte("\n")); ok {
		return bytes.TrimSuffix(line, []byte("\r"))
	}
	return text
}

// writeLine writes a space for each CR that no encoding covers, as Postfix does. A lenient relay
// would take a dot after it for the end of the message, and the rest for commands.
func (w *writer) writeLine(line []byte) {
	if bytes.IndexByte(line, '\r') >= 0 {
		line = bytes.ReplaceAll(line, []byte("\r"), []byte(" "))
	}
	_, _ = w.out.Write(line) // Flush returns the error
	_, _ = w.out.WriteString("\r\n")
}

func (w *writer) writeLines(text []byte) {
	for line := range lines(text) {
		w.writeLine(line)
	}
}

// breakLines writes a text that no encoding may cover. Like Postfix, it continues a long line after
// a space.
func (w *writer) breakLines(text []byte) {
	if !w.allows(text) {
		w.refusal = ErrEightBit
	}
	for line := range lines(text) {
		w.fold(line, maxLine)
	}
}

func (w *writer) writeBase64(content []byte) {
	var line []byte
	for piece := range slices.Chunk(content, base64.StdEncoding.DecodedLen(encodedLine)) {
		line = base64.StdEncoding.AppendEncode(line[:0], piece)
		w.writeLine(line)
	}
}

// rewrapBase64 leaves out what decoders must ignore.
func (w *writer) rewrapBase64(text []byte) {
	var line []byte
	for _, c := range text {
		if c == '+' || c == '/' || c == '=' || '0' <= c && c <= '9' ||
			'A' <= c && c <= 'Z' || 'a' <= c && c <= 'z' {
			line = append(line, c)
		}
		if len(line) == encodedLine {
			w.writeLine(line)
			line = line[:0]
		}
	}
	w.writeLine(line)
}

// writeQuoted writes quoted-printable text. If the text is in that form already, its escapes stay.
//
// Package quotedprintable cannot read long lines, and its writer may begin a line with the middle
// of one, which could be a multipart's delimiter.
func (w *writer) writeQuoted(text []byte, isQuoted bool) {
	var out []byte
	for line := range lines(text) {
		if isQuoted {
			line = bytes.TrimRight(line, " \t\r")
		}

		out = out[:0]
		escapeEnd := 0 // no break may split an escape
		for i, c := range line {
			if i >= escapeEnd && len(out) >= encodedLine-len("=XX") {
				w.writeLine(append(out, '='))
				out = out[:0]
			}

			isBlank := c == ' ' || c == '\t'
			switch {
			case c == '=' && isQuoted && i >= escapeEnd:
				escapeEnd = i + len("=XX")
				out = append(out, c)
			case c == '=' && !isQuoted, c == '-' && len(out) == 0, c > '~', c < ' ' && !isBlank,
				isBlank && i == len(line)-1:
				out = append(out, '=', hexDigits[c>>4], hexDigits[c&15])
			default:
				out = append(out, c)
			}
		}
		w.writeLine(out)
	}
}
