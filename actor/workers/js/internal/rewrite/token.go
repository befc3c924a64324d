package rewrite

import (
	"fmt"
	"slices"
	"strings"
)

// Estimated sizes, in bytes.
const (
	attributeSize = 72
	closingSize   = 160
)

// edits are what handlers put around a token, or in its place.
type edits struct {
	before      []content
	after       []content // the last comes first
	replacement content
	removed     bool
}

func (e *edits) appendAfter(queue []content) []content {
	for _, c := range slices.Backward(e.after) {
		queue = append(queue, c)
	}
	return queue
}

// closing is what an element's handlers have decided about its end tag.
type closing struct {
	edits
	edited         bool
	name           []byte // nil if it stays
	removesContent bool
	handled        bool // JavaScript has a handler for this depth
	depth          int
}

// token is the one that handlers are working on.
type token struct {
	lexeme
	edits
	calls  []int // rules
	called int
	hidden bool // it lies in content that was removed
	size   int  // of what handlers have added

	changed bool // its source must be written anew
	comment []byte

	tag       tag
	namespace namespace
	void      bool
	closing   *closing   // of a start tag
	closings  []*closing // of an end tag: those that it has not got yet, the innermost first
}

// applyClosing gives an end tag the decisions of the next element that it closes. As on Cloudflare,
// an element without an end tag of its own uses its parent's, and the outermost edits win.
func (t *token) applyClosing() *closing {
	c := t.closings[0]
	t.closings = t.closings[1:]
	if c.edited {
		t.edits = c.edits
	}
	if c.name != nil {
		t.tag.name, t.changed = c.name, true
	}
	return c
}

func (t *token) format() []byte {
	switch {
	case !t.changed:
		return t.raw
	case t.kind == startTag:
		return t.tag.formatStart()
	case t.kind == endTag:
		return fmt.Appendf(nil, "</%s>", t.tag.name)
	}
	return fmt.Appendf(nil, "<!--%s-->", t.comment)
}

func (t *token) hasContent() bool { return t.kind == startTag && !t.void }

func (t *token) openClosing() *closing {
	if t.closing == nil {
		t.closing = new(closing)
		t.size += closingSize
	}
	return t.closing
}

func (t *token) editEnd() *edits {
	c := t.openClosing()
	c.edited = true
	return &c.edits
}

func (t *token) removeContent() {
	c := t.openClosing()
	t.after, c.before, c.removesContent = nil, nil, true
}

// edit carries out a method of the API.
func (t *token) edit(method string, c content) {
	t.size += contentSize + len(c.data)
	switch method {
	case "before":
		t.before = append(t.before, c)
	case "after":
		e := &t.edits
		if t.hasContent() {
			e = t.editEnd()
		}
		e.after = append(e.after, c)
	case "replace", "remove", "removeAndKeepContent":
		t.removed = true
		if method == "replace" {
			t.replacement = c
		}
		if t.hasContent() {
			t.editEnd().removed = true
			if method != "removeAndKeepContent" {
				t.removeContent()
			}
		}
	default:
		if t.hasContent() {
			t.editContent(method, c)
		}
	}
}

func (t *token) editContent(method string, c content) {
	t.tag.selfClosing = false
	switch method {
	case "append":
		e := t.editEnd()
		e.before = append(e.before, c)
	case "setInnerContent":
		t.removeContent()
		fallthrough
	case "prepend":
		t.after = append(t.after, c)
	}
}

// encodeName refuses the characters with which a name would end early.
func (c charset) encodeName(name, of, forbidden string) ([]byte, error) {
	if i := strings.IndexAny(name, forbidden); i >= 0 {
		return nil, refuse(fmt.Sprintf("`%c` character is forbidden in the %s name", name[i], of))
	}
	return c.encodeExactly(name, "The "+of+" name")
}

func (r *rewriter) rename(name string) error {
	if name == "" {
		return refuse("Tag name can't be empty.")
	} else if !isLetter(name[0]) {
		return refuse("The first character of the tag name should be an ASCII alphabetical " +
			"character.")
	}
	b, err := r.charset.encodeName(name, "tag", spaces+"/>")
	if err != nil {
		return err
	}
	t := &r.token
	t.tag.name, t.changed = b, true
	if t.hasContent() {
		t.openClosing().name = b
	}
	t.size += len(b)
	return nil
}

func (r *rewriter) findAttribute(name string) *attribute {
	return r.token.tag.findAttribute(string(r.charset.encode(name)))
}

func (r *rewriter) setAttribute(name, value string) error {
	if name == "" {
		return refuse("Attribute name can't be empty.")
	}
	b, err := r.charset.encodeName(lower(name), "attribute", spaces+"/>=")
	if err != nil {
		return err
	}
	t, encoded := &r.token, r.charset.encode(value)
	if a := t.tag.findAttribute(string(b)); a != nil {
		a.value, a.raw = encoded, nil
	} else {
		t.tag.attributes = append(t.tag.attributes, attribute{name: b, value: encoded})
	}
	t.changed = true
	t.size += len(b) + len(encoded)
	return nil
}

// removeAttribute removes repetitions too: a browser would use the next one.
func (r *rewriter) removeAttribute(name string) {
	t, encoded := &r.token, string(r.charset.encode(name))
	before := len(t.tag.listAttributes())
	t.tag.attributes = slices.DeleteFunc(t.tag.attributes,
		func(a attribute) bool { return equalFold(a.name, encoded) })
	t.changed = t.changed || len(t.tag.attributes) < before
}

func (r *rewriter) setComment(s string) error {
	if strings.Contains(s, "-->") || strings.Contains(s, "--!>") || strings.HasPrefix(s, ">") ||
		strings.HasPrefix(s, "->") {
		return refuse("Comment text shouldn't contain a comment-closing sequence.")
	}
	b, err := r.charset.encodeExactly(s, "Comment text")
	if err != nil {
		return err
	}
	r.token.comment, r.token.changed = b, true
	r.token.size += len(b)
	return nil
}

func (r *rewriter) readText() string {
	switch t := &r.token; {
	case t.kind != comment:
		return r.charset.decode(t.raw)
	case t.changed:
		return r.charset.decode(t.comment)
	}
	return r.charset.decode(readComment(r.token.raw))
}

// watchEndTag returns the depth with which advance will ask for the handler.
func (r *rewriter) watchEndTag() (int, error) {
	if !r.token.hasContent() {
		return 0, refuse("No end tag.")
	}
	c := r.token.openClosing()
	c.handled, c.depth = true, len(r.stack.frames)
	return c.depth, nil
}
