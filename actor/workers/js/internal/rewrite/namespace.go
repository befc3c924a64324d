package rewrite

import (
	"fmt"
	"slices"
	"strings"
)

type namespace uint8

const (
	inHTML namespace = iota
	inSVG
	inMathML
)

var namespaceURIs = [...]string{"http://www.w3.org/1999/xhtml", "http://www.w3.org/2000/svg",
	"http://www.w3.org/1998/Math/MathML"}

// leavingForeign are the start tags that end SVG and MathML.
var leavingForeign = strings.Fields(`b big blockquote body br center code dd div dl dt em embed h1
	h2 h3 h4 h5 h6 head hr i img li listing menu meta nobr ol p pre ruby s small span strong strike
	sub sup table tt u ul var`)

// namespaces follows SVG and MathML, and the HTML within them. That decides whether <style> has raw
// text, and whether "/>" closes an element.
type namespaces []namespace

func (n namespaces) findCurrent(below int) namespace {
	if len(n) <= below {
		return inHTML
	}
	return n[len(n)-1-below]
}

// open takes a start tag, and returns the namespace of its element.
func (n *namespaces) open(name string, t *tag) namespace {
	own := n.findCurrent(0)
	inner := inHTML
	switch {
	case name == "svg":
		own, inner = inSVG, inSVG
	case name == "math":
		own, inner = inMathML, inMathML
	case own == inHTML:
		return own
	case slices.Contains(leavingForeign, name), name == "font" && (t.findAttribute("color") != nil ||
		t.findAttribute("face") != nil || t.findAttribute("size") != nil):
		n.leaveForeign()
		return inHTML
	case !mayHoldHTML(own, name), name == "annotation-xml" && !declaresHTML(t):
		return own
	}
	if !t.selfClosing {
		*n = append(*n, inner)
	}
	return own
}

// close takes an end tag.
func (n *namespaces) close(name string) {
	switch current := n.findCurrent(0); {
	case current == inSVG && name == "svg", current == inMathML && name == "math",
		current == inHTML && mayHoldHTML(n.findCurrent(1), name):
		*n = (*n)[:len(*n)-1]
	case name == "p", name == "br":
		n.leaveForeign()
	}
}

func (n *namespaces) leaveForeign() {
	for n.findCurrent(0) != inHTML {
		*n = (*n)[:len(*n)-1]
	}
}

func mayHoldHTML(in namespace, name string) bool {
	switch name {
	case "desc", "title", "foreignobject":
		return in == inSVG
	case "mi", "mo", "mn", "ms", "mtext", "annotation-xml":
		return in == inMathML
	}
	return false
}

func declaresHTML(t *tag) bool {
	a := t.findAttribute("encoding")
	return a != nil &&
		(equalFold(a.value, "text/html") || equalFold(a.value, "application/xhtml+xml"))
}

// ambiguity refuses raw text where a browser may ignore its start tag, as in <select><xmp>. What
// the rewriter took for text could then be a script, which no handler has seen.
type ambiguity struct {
	inSelect, afterFrameset bool
	templates               int // within the select
}

func (a *ambiguity) open(name string) error {
	allowed := true
	switch {
	case a.afterFrameset:
		allowed = name == "noframes"
	case !a.inSelect:
		a.inSelect, a.afterFrameset = name == "select", name == "frameset"
	case name == "template":
		a.templates++
	case a.templates > 0:
		allowed = false
	case name == "select", name == "textarea", name == "input", name == "keygen":
		a.inSelect = false
	default:
		allowed = name == "script"
	}
	if allowed || !hasRawText(name) {
		return nil
	}
	return refuse(fmt.Sprintf("The parser has encountered a text content tag (`<%s>`) in the "+
		"context where it is ambiguous whether this tag should be ignored or not.", name))
}

func (a *ambiguity) close(name string) {
	if a.templates > 0 && name == "template" {
		a.templates--
	} else if a.templates == 0 && name == "select" {
		a.inSelect = false
	}
}
