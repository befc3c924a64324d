package rewrite

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// fullOutput is how many bytes are gathered before JavaScript must take them.
const fullOutput = 64 << 10

// content is what is to be written: bytes in the document's encoding, or a stream of JavaScript.
type content struct {
	data   []byte
	stream int // its number, or 0
	html   bool
}

// contentSize estimates the bytes of a content without its data.
const contentSize = 64

var (
	escaper    = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	errBadUTF8 = refuse("Invalid UTF-8")
)

func (c charset) makeContent(s string, html bool) content {
	if !html {
		s = escaper.Replace(s)
	}
	return content{data: c.encode(s), html: html}
}

// output gathers the result.
type output struct {
	ready []byte
	queue []content // what follows ready
	// inserting is the stream that JavaScript copies, and partial its incomplete character.
	inserting content
	partial   []byte
	// dangles is set if ready ends with a "<" that was text in the source.
	dangles bool
}

func (o *output) write(c content) {
	if len(c.data) == 0 {
		return
	}
	if first := c.data[0]; o.dangles && !c.html &&
		(isLetter(first) || first == '/' || first == '!' || first == '?') {
		// Otherwise that "<" and this text would make a tag.
		o.ready, c.data = fmt.Appendf(o.ready, "&#%d;", first), c.data[1:]
	}
	o.ready, o.dangles = append(o.ready, c.data...), false
}

// drain writes the queue up to its first stream, and returns the number of that, or 0.
func (o *output) drain() int {
	for len(o.queue) > 0 && len(o.ready) < fullOutput {
		c := o.queue[0]
		o.queue[0], o.queue = content{}, o.queue[1:]
		if c.stream != 0 {
			o.inserting = c
			return c.stream
		}
		o.write(c)
	}
	return 0
}

// insert writes a chunk of the stream that drain has named.
func (o *output) insert(chunk []byte, last bool, to charset) error {
	chunk = append(o.partial, chunk...)
	n := len(chunk)
	if !last {
		n = utf8Charset.measureWhole(chunk)
	}
	if !utf8.Valid(chunk[:n]) {
		return errBadUTF8
	}
	o.partial = append([]byte(nil), chunk[n:]...)
	o.write(to.makeContent(string(chunk[:n]), o.inserting.html))
	return nil
}

// take returns the result so far. It is valid until the next write.
func (o *output) take() []byte {
	ready := o.ready
	o.ready = ready[:0]
	if cap(ready) > 4*fullOutput {
		o.ready = nil
	}
	return ready
}
