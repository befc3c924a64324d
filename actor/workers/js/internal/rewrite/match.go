package rewrite

import (
	"slices"
	"strings"
)

// candidate is an element, as selectors see it.
type candidate struct {
	name          string // in lower case
	tag           *tag
	namespace     namespace
	charset       charset
	index, ofType int // from 1
	// check enforces the limit of CPU time. After its error no test passes.
	check func() error
}

func (c *candidate) matches(part compound) bool {
	for i := range part.tests {
		if c.check() != nil || !c.passes(&part.tests[i]) {
			return false
		}
	}
	return true
}

func (c *candidate) passes(t *test) bool {
	switch t.op {
	case "tag":
		return c.name == t.name
	case "not":
		return !slices.ContainsFunc(t.negated, c.matches)
	case "nth-child":
		return t.hasPosition(c.index)
	case "nth-of-type":
		return t.hasPosition(c.ofType)
	}
	name := t.name
	if c.charset != utf8Charset {
		name = string(c.charset.encode(name))
	}
	a := c.tag.findAttribute(name)
	if a == nil || t.op == "has" {
		return a != nil
	}
	got, want := c.charset.decode(a.value), t.value
	if t.flag == 'i' || t.flag == 0 && c.namespace == inHTML && ignoresCase(t.name) {
		got, want = lower(got), lower(want)
	}
	return compareValues(t.op, got, want)
}

func (t *test) hasPosition(n int) bool {
	n -= t.first
	if t.step == 0 {
		return n == 0
	}
	return n%t.step == 0 && n/t.step >= 0
}

func compareValues(op, got, want string) bool {
	switch op {
	case "=":
		return got == want
	case "|=":
		return got == want || strings.HasPrefix(got, want+"-")
	case "^=":
		return want != "" && strings.HasPrefix(got, want)
	case "$=":
		return want != "" && strings.HasSuffix(got, want)
	case "*=":
		return want != "" && strings.Contains(got, want)
	}
	for word := range strings.FieldsFuncSeq(got, func(r rune) bool {
		return r <= ' ' && isSpace(byte(r))
	}) {
		if word == want {
			return true
		}
	}
	return false
}

// ignoresCase reports whether HTML lets selectors ignore the case of an attribute's value.
func ignoresCase(name string) bool {
	switch name {
	case "accept", "accept-charset", "align", "alink", "axis", "bgcolor", "charset", "checked",
		"clear", "codetype", "color", "compact", "declare", "defer", "dir", "direction", "disabled",
		"enctype", "face", "frame", "hreflang", "http-equiv", "lang", "language", "link", "media",
		"method", "multiple", "nohref", "noresize", "noshade", "nowrap", "readonly", "rel", "rev",
		"rules", "scope", "scrolling", "selected", "shape", "target", "text", "type", "valign",
		"valuetype", "vlink":
		return true
	}
	return false
}

// countsTypes reports whether a selector needs the siblings of each type to be counted.
func countsTypes(list []compound) bool {
	for _, part := range list {
		for _, t := range part.tests {
			if t.op == "nth-of-type" || countsTypes(t.negated) {
				return true
			}
		}
	}
	return false
}
