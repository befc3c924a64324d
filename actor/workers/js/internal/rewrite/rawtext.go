package rewrite

import "bytes"

// rawText finds the end of an element such as script or style, whose content has no markup. Unlike
// the tokenizer, it can stop at any byte and go on later.
type rawText struct {
	closer string // such as "/style"; empty outside of such an element
	// escapes is 1 in a script after "<!--", and 2 after a "<script" there, which hides one end tag.
	escapes int
	dashes  int
}

// hasRawText reports whether an element of HTML has such content.
func hasRawText(name string) bool {
	switch name {
	case "script", "style", "title", "textarea", "iframe", "noembed", "noframes", "noscript", "xmp",
		"plaintext":
		return true
	}
	return false
}

// measure returns how many bytes of b are certainly text. It clears t if the end tag follows them.
func (t *rawText) measure(b []byte, last bool) int {
	if t.closer == "/plaintext" {
		return len(b)
	}
	for i := 0; i < len(b); i++ {
		if t.escapes == 0 {
			skipped := bytes.IndexByte(b[i:], '<')
			if skipped < 0 {
				break
			}
			i += skipped
		}
		switch b[i] {
		case '-':
			t.dashes++
			continue
		case '>':
			if t.dashes >= 2 {
				t.escapes = 0
			}
		case '<':
			if undecided := t.readAngle(b[i+1:]); undecided && !last || t.closer == "" {
				return i
			}
		}
		t.dashes = 0
	}
	return len(b)
}

// readAngle looks at what follows a "<". It reports whether it needs more input.
func (t *rawText) readAngle(rest []byte) (undecided bool) {
	closes, undecided := beginsTag(rest, t.closer)
	switch {
	case closes && t.escapes == 2:
		t.escapes = 1
	case closes:
		*t = rawText{}
	case t.closer != "/script" || undecided:
	case t.escapes == 0 && hasPrefix(rest, "!--"):
		t.escapes = 1
	case t.escapes == 0:
		return bytes.HasPrefix([]byte("!--"), rest)
	case t.escapes == 1:
		opens, undecided := beginsTag(rest, "script")
		if opens {
			t.escapes = 2
		}
		return undecided
	}
	return undecided
}

// beginsTag reports whether b begins with a whole name, or is too short to tell.
func beginsTag(b []byte, name string) (begins, undecided bool) {
	if len(b) <= len(name) {
		return false, equalFold(b, name[:len(b)])
	}
	return equalFold(b[:len(name)], name) && endsName(b[len(name)]), false
}
