package transfer

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"mime"
	"strings"
)

const (
	maxLine  = 998 // bytes, without the line's end
	maxDepth = 20  // of parts within parts
)

// Offers says which extensions a relay has.
type Offers struct{ EightBitMIME, SMTPUTF8 bool }

// Needs is what the command MAIL must declare.
type Needs struct {
	Size     int
	SMTPUTF8 bool
}

// The errors of a message that cannot be converted.
var (
	ErrUTF8     = errors.New("a malformed header is not ASCII, and the relay lacks SMTPUTF8")
	ErrEightBit = errors.New("a malformed part has 8-bit text, and the relay lacks 8BITMIME")
)

// Check returns the needs of what Write would write, or why Write would fail.
func Check(raw []byte, o Offers) (Needs, error) {
	var size counter
	w, err := write(&size, raw, o)
	return Needs{int(size), w.hasUTF8}, err
}

// Write writes a message that has passed Check. Each line ends with CR LF.
func Write(to io.Writer, raw []byte, o Offers) error {
	_, err := write(to, raw, o)
	return err
}

type counter int

func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

type writer struct {
	out     *bufio.Writer // it keeps its first error
	offers  Offers
	hasUTF8 bool // in a header
	refusal error
}

func write(to io.Writer, raw []byte, o Offers) (*writer, error) {
	w := &writer{out: bufio.NewWriter(to), offers: o}
	w.writeEntity(raw, place{isMessage: true})
	return w, cmp.Or(w.refusal, w.out.Flush())
}

// A place is where an entity stands: a message, or a part of one.
type place struct {
	depth       int
	isMessage   bool
	isEnclosed  bool   // it is within an attached message
	isInParts   bool   // its last line break belongs to a multipart's delimiter
	defaultType string // empty: text/plain
}

func (w *writer) writeEntity(raw []byte, at place) {
	if isShort(raw) && isASCII(raw) {
		w.writeLines(raw)
		return
	}

	h, body := splitHeader(raw)
	contentType := cmp.Or(h.value("content-type"), at.defaultType, "text/plain")
	mediaType := keyword(contentType)
	_, params, _ := mime.ParseMediaType(contentType) // without a boundary, the parts stay unread
	encoding := keyword(h.value("content-transfer-encoding"))
	isPlain := encoding == "" || encoding == "7bit" || encoding == "8bit" || encoding == "binary"
	isMultipart := strings.HasPrefix(mediaType, "multipart/")
	isComposite := isMultipart || mediaType == "message/rfc822"

	begin := func(newEncoding string) {
		w.writeHeader(h, at, newEncoding)
		if len(raw) > len(h) {
			w.writeLine(nil)
		}
	}
	inner := place{depth: at.depth + 1, isEnclosed: at.isEnclosed, isInParts: at.isInParts}

	switch {
	case isComposite && isPlain && at.depth < maxDepth &&
		(!isMultipart || params["boundary"] != ""):
		if w.allows(body) {
			begin("")
		} else {
			begin("7bit")
		}
		if isMultipart {
			w.writeParts(body, params["boundary"], mediaType, inner)
		} else {
			inner.isMessage = true
			inner.isEnclosed = true
			w.writeEntity(body, inner)
		}
	case isShort(body) && w.allows(body):
		begin("")
		w.writeLines(body)
	case encoding == "base64":
		begin("")
		w.rewrapBase64(body)
	case encoding == "quoted-printable":
		begin("")
		w.writeQuoted(body, true)
	case isComposite || !isPlain:
		begin("")
		w.breakLines(body)
	case strings.HasPrefix(mediaType, "text/") || strings.HasPrefix(mediaType, "message/"):
		begin("quoted-printable")
		w.writeQuoted(body, false)
	default:
		begin("base64")
		if at.isInParts {
			body = trimLineEnd(body)
		}
		w.writeBase64(body)
	}
}

// writeParts writes the body of a multipart (RFC 2046, section 5.1.1).
func (w *writer) writeParts(body []byte, boundary, mediaType string, at place) {
	at.isInParts = true
	if mediaType == "multipart/digest" {
		at.defaultType = "message/rfc822"
	}

	hasBegun := false
	writeSection := func(text []byte) {
		switch {
		case hasBegun:
			w.writeEntity(text, at)
		case w.allows(text):
			w.breakLines(text)
		default: // readers ignore what precedes and follows the parts
		}
	}

	start, end := 0, 0
	delimiter := []byte("--" + boundary)
	for line := range bytes.Lines(body) {
		rest, isDelimiter := bytes.CutPrefix(bytes.TrimRight(line, " \t\r\n"), delimiter)
		isLast := string(rest) == "--"
		if isDelimiter && (len(rest) == 0 || isLast) {
			writeSection(body[start:end])
			w.breakLines(line)
			start = end + len(line)
			hasBegun = !isLast
			if isLast {
				break
			}
		}
		end += len(line)
	}
	if start == 0 { // the boundary is wrong, so readers show the text as it is
		w.breakLines(body)
	} else {
		writeSection(body[start:])
	}
}

// allows reports whether the relay takes the bytes of a body.
func (w *writer) allows(text []byte) bool { return w.offers.EightBitMIME || isASCII(text) }

func isASCII(text []byte) bool {
	for _, c := range text {
		if c >= 0x80 {
			return false
		}
	}
	return true
}

// isShort reports whether a text has short lines, and no NUL or bare CR (RFC 2045, section 2.8).
func isShort(text []byte) bool {
	for line := range lines(text) {
		if len(line) > maxLine || bytes.IndexByte(line, '\r') >= 0 {
			return false
		}
	}
	return bytes.IndexByte(text, 0) < 0
}

// keyword returns a field's value in lower case, without parameters and comments.
func keyword(value string) string {
	return strings.ToLower(value[:strings.IndexAny(value+";", "; \t(")])
}
