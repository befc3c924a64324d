package rewrite

import (
	"bytes"
	"fmt"
	"io"

	"golang.org/x/net/html"
)

// kind is the kind of a token. Those of handlers have the numbers of runtime/html-rewriter.js.
type kind int

const (
	startTag kind = iota
	comment
	text
	doctype
	documentEnd
	endTag
	opaque  // bytes that no handler sees
	nothing // the scanner needs input
)

// lexeme is a token as it stands in the input. raw is valid until the scanner's next write.
type lexeme struct {
	kind kind
	raw  []byte
}

const (
	// maxMarkup bounds what must be held whole: a tag, a doctype, or a comment that a handler wants.
	maxMarkup = 16 << 20
	// freeRescans is how many bytes of unfinished markup may be read again at any time.
	freeRescans = 4 << 20
	// keptBuffer is the size of the largest token after which a tokenizer is used again.
	keptBuffer = 4 << 10
)

var errLongMarkup = refuse(fmt.Sprintf("The memory limit has been exceeded: a tag or a comment "+
	"is longer than %d MiB.", maxMarkup>>20))

// scanner splits its input into lexemes.
//
// The tokenizer holds a whole token, and cannot go on once its reader has run dry. So it gets only
// markup, one token at a time, and starts over with a token that was incomplete. Text, which may
// have any length, is cut out here.
type scanner struct {
	check func() error
	buf   []byte
	at    int
	last  bool // no input follows

	raw        rawText
	allowCDATA bool
	inCDATA    bool
	commentEnd []byte // the last bytes of an unfinished comment that is being passed on

	tokenizer *html.Tokenizer
	feed      feed
	searched  int // bytes of unfinished markup that do not end it
	rescanned int // bytes that the tokenizer has read of it in vain
}

func (s *scanner) write(chunk []byte, last bool) {
	if s.at > 0 {
		s.buf, s.at = append(s.buf[:0], s.buf[s.at:]...), 0
	}
	s.buf, s.last = append(s.buf, chunk...), last
}

func (s *scanner) take(k kind, n int) lexeme {
	if n == 0 {
		return lexeme{kind: nothing}
	}
	s.at += n
	s.searched, s.rescanned = 0, 0
	return lexeme{k, s.buf[s.at-n : s.at]}
}

// scan returns the next lexeme. Unless wholeComments is set, a comment may come in opaque pieces.
func (s *scanner) scan(wholeComments bool) (lexeme, error) {
	rest := s.buf[s.at:]
	switch {
	case len(rest) == 0 && s.last:
		return lexeme{kind: documentEnd}, nil
	case len(rest) == 0:
		return lexeme{kind: nothing}, nil
	case s.commentEnd != nil:
		return s.continueComment(rest)
	case s.inCDATA:
		return s.scanCDATA(rest), nil
	case s.raw.closer != "":
		if n := s.raw.measure(rest, s.last); n > 0 || s.raw.closer != "" {
			return s.take(text, n), nil
		}
	}
	if n := measureText(rest, s.last); n > 0 || len(rest) == 1 {
		return s.take(text, n), nil
	}
	if s.allowCDATA && hasPrefix(rest, "<![CDATA[") {
		s.inCDATA = true
		return s.take(opaque, len("<![CDATA[")), nil
	}
	return s.scanMarkup(rest, wholeComments)
}

// measureText returns the length of the text before the first "<" that may begin markup.
func measureText(b []byte, last bool) int {
	for at := 0; ; at++ {
		i := bytes.IndexByte(b[at:], '<')
		if at += i; i < 0 || at == len(b)-1 && last {
			return len(b)
		} else if at == len(b)-1 {
			return at
		} else if c := b[at+1]; isLetter(c) || c == '/' || c == '!' || c == '?' {
			return at
		}
	}
}

func (s *scanner) scanCDATA(rest []byte) lexeme {
	n := bytes.Index(rest, []byte("]]>"))
	switch {
	case n == 0:
		s.inCDATA = false
		return s.take(opaque, len("]]>"))
	case n < 0 && s.last:
		n = len(rest)
	case n < 0:
		n = max(len(bytes.TrimRight(rest, "]")), len(rest)-len("]]"))
	}
	return s.take(text, n)
}

func (s *scanner) scanMarkup(rest []byte, wholeComments bool) (lexeme, error) {
	streams := !wholeComments && hasPrefix(rest, "<!--") && len(rest) >= len("<!----!")
	switch {
	case !s.last && bytes.IndexByte(rest[s.searched:], '>') < 0:
		s.searched = len(rest)
	case !s.last && !streams && len(rest) <= maxMarkup && s.rescanned > freeRescans+8*len(rest):
		// Wait for more. Otherwise long markup that is full of ">" would take quadratic time.
	default:
		k, n, err := s.measureMarkup(rest)
		if err != nil || k != nothing {
			return s.take(k, n), err
		}
		s.searched, s.rescanned = len(rest), s.rescanned+len(rest)
	}
	if streams {
		s.commentEnd = bytes.Clone(rest[len(rest)-len("--!"):])
		return s.take(opaque, len(rest)), nil
	} else if len(rest) > maxMarkup {
		return lexeme{}, errLongMarkup
	}
	return lexeme{kind: nothing}, nil
}

// measureMarkup returns the kind and the length of the markup at the start of b.
func (s *scanner) measureMarkup(b []byte) (kind, int, error) {
	primer, skipped := "", 0
	if isLetter(b[1]) {
		// It is read as an end tag, which has the same syntax. Of a start tag the tokenizer would
		// keep every attribute, at twenty times its size.
		primer, skipped = "</", len("<")
	}
	tokenType, n, err := s.tokenize(primer, b[skipped:])
	switch {
	case s.feed.dry && !s.last:
		return nothing, 0, err
	case tokenType == html.EndTagToken && skipped > 0:
		return startTag, skipped + n, err
	case tokenType == html.EndTagToken:
		return endTag, n, err
	case tokenType == html.DoctypeToken:
		return doctype, n, err
	case tokenType == html.TextToken:
		return text, n, err
	case tokenType == html.CommentToken && hasPrefix(b, "</>"):
		return opaque, n, err
	case tokenType == html.CommentToken:
		return comment, n, err
	}
	return opaque, len(b), err // the input ends within a tag
}

// continueComment passes on more of a comment. Only its last three bytes can be a part of its end.
func (s *scanner) continueComment(rest []byte) (lexeme, error) {
	_, n, err := s.tokenize("<!-- "+string(s.commentEnd), rest)
	if s.feed.dry {
		end := append(s.commentEnd, rest[max(len(rest)-len("--!"), 0):]...)
		s.commentEnd, n = end[len(end)-len("--!"):], len(rest)
	} else {
		s.commentEnd = nil
	}
	return s.take(opaque, n), err
}

// tokenize reads one token from primer and b, and returns how many bytes of b it has. The caller
// takes all else from b, because the tokenizer's accessors unescape and normalize.
func (s *scanner) tokenize(primer string, b []byte) (html.TokenType, int, error) {
	s.feed = feed{primer: primer, rest: b, check: s.check}
	if s.tokenizer == nil {
		s.tokenizer = html.NewTokenizer(&s.feed)
	}
	tokenType := s.tokenizer.Next()
	n := len(s.tokenizer.Raw())
	if s.feed.dry || n > keptBuffer || len(s.tokenizer.Buffered()) > 0 {
		s.tokenizer = nil
	}
	return tokenType, max(n-len(primer), 0), s.check()
}

// feed is the tokenizer's reader. Each read ends at a ">", so that the tokenizer has nothing
// buffered after a token.
type feed struct {
	primer string
	rest   []byte
	check  func() error
	dry    bool // the tokenizer has asked for more than there is
}

func (f *feed) Read(p []byte) (int, error) {
	if len(f.rest) == 0 || f.check() != nil {
		f.dry = true
		return 0, io.EOF
	}
	n := copy(p, f.primer)
	f.primer = f.primer[n:]
	piece := f.rest[:min(len(f.rest), len(p)-n, keptBuffer)]
	if i := bytes.IndexByte(piece, '>'); i >= 0 {
		piece = piece[:i+1]
	}
	f.rest = f.rest[len(piece):]
	return n + copy(p[n:], piece), nil
}
