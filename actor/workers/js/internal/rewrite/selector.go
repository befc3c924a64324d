package rewrite

import (
	"regexp"
	"strconv"
	"sync"
)

// compound is a part of a selector between two combinators.
type compound struct {
	tests []test
	// combinator stands before it: 0 for the first one, ' ' or '>'.
	combinator byte
}

// test is a simple selector.
type test struct {
	// op is "tag", "not", "nth-child", "nth-of-type", "has" for any value of an attribute, or the
	// operator of an attribute selector.
	op          string
	name, value string
	flag        byte // 'i' or 's' overrides whether the case of value matters
	step, first int  // of an+b
	negated     []compound
}

// The texts of these errors are Cloudflare's.
var (
	errToken     = refuse("Unexpected token in selector.")
	errEnd       = refuse("Unexpected end of selector.")
	errEmpty     = refuse("The selector is empty.")
	errDangling  = refuse("Dangling combinator in selector.")
	errNoName    = refuse("Missing attribute name in attribute selector.")
	errAttribute = refuse("Unexpected token in the attribute selector.")
	errPseudo    = refuse("Unsupported pseudo-class or pseudo-element in selector.")
	errNamespace = refuse("Selectors with explicit namespaces are not supported.")
	errClass     = refuse("Invalid or unescaped class name in selector.")
	errSyntax    = refuse("Unsupported syntax in selector.")
)

var errLongSelectors = refuse("The selectors are too long.")

const (
	maxSelector  = 1 << 20 // bytes of all selectors of a rewriter
	maxNegations = 32      // bounds the recursion
)

// parseSelector returns the compounds of all selectors of a list, one after the other.
func parseSelector(selector string) ([]compound, error) {
	if len(selector) > maxSelector {
		return nil, errLongSelectors
	}
	p := parser{rest: selector}
	list := p.readList(0)
	if p.rest != "" {
		p.fail(errToken)
	}
	return list, p.err
}

// parser has no input left after its first error.
type parser struct {
	rest string
	err  error
}

func (p *parser) fail(err error) {
	p.rest = ""
	if p.err == nil {
		p.err = err
	}
}

// failHere fails with err, unless the fault is that the input or the bracket ends here.
func (p *parser) failHere(err error) {
	if p.rest == "" || p.rest[0] == ']' || p.rest[0] == ')' {
		err = errEnd
	}
	p.fail(err)
}

func (p *parser) readList(depth int) (list []compound) {
	for combinator := byte(0); ; {
		p.skipSpace()
		c, ok := p.readCompound(depth)
		if !ok && combinator == 0 {
			p.fail(errEmpty)
		} else if !ok {
			p.fail(errDangling)
		}
		c.combinator = combinator
		list = append(list, c)
		switch spaced := p.skipSpace(); {
		case p.rest == "" || p.rest[0] == ')':
			return list
		case p.skip(","):
			combinator = 0
		case depth > 0:
			p.fail(errPseudo)
		case p.rest[0] == '+' || p.rest[0] == '~':
			p.fail(refuse("Unsupported combinator `" + p.rest[:1] + "` in selector."))
		case p.skip(">"):
			combinator = '>'
		case spaced:
			combinator = ' '
		default:
			p.fail(errToken)
		}
	}
}

func (p *parser) readCompound(depth int) (c compound, ok bool) {
	before := len(p.rest)
	p.skip("*|")
	if name := p.readName(); name != "" {
		c.tests = append(c.tests, test{op: "tag", name: lower(name)})
	} else {
		p.skip("*")
	}
	for {
		var t test
		switch {
		case p.skip("|"):
			p.fail(errNamespace)
		case p.skip("#"):
			if t = (test{op: "=", name: "id", value: p.readName()}); t.value == "" {
				p.fail(errEmpty)
			}
		case len(p.rest) > 1 && p.rest[0] == '.' && isDigit(p.rest[1]): // a number, to CSS
			return c, len(p.rest) < before
		case p.skip("."):
			if t = (test{op: "~=", name: "class", value: p.readName()}); t.value == "" {
				p.failHere(errClass)
			}
		case p.skip("["):
			t = p.readAttribute()
		case p.skip(":"):
			t = p.readPseudoClass(depth)
		default:
			return c, len(p.rest) < before
		}
		c.tests = append(c.tests, t)
	}
}

func (p *parser) readAttribute() test {
	p.skipSpace()
	t := test{op: "has", name: lower(p.readName())}
	if t.name == "" {
		p.failHere(errNoName)
	}
	p.skipSpace()
	if p.close("]") {
		return t
	}
	for _, op := range []string{"=", "~=", "|=", "^=", "$=", "*="} {
		if t.op == "has" && p.skip(op) {
			t.op = op
		}
	}
	if t.op == "has" && p.skip("|") {
		p.fail(errNamespace)
	} else if t.op == "has" {
		p.fail(errAttribute)
	}
	p.skipSpace()
	if p.rest != "" && (p.rest[0] == '"' || p.rest[0] == '\'') {
		t.value = p.readString()
	} else if t.value = p.readName(); t.value == "" {
		p.failHere(errAttribute)
	}
	p.skipSpace()
	if flag := lower(p.readName()); flag == "i" || flag == "s" {
		t.flag = flag[0]
	} else if flag != "" {
		p.fail(errToken)
	}
	p.skipSpace()
	if !p.close("]") {
		p.fail(errToken)
	}
	return t
}

func (p *parser) readPseudoClass(depth int) (t test) {
	if p.rest == "" {
		p.fail(errEnd)
	}
	name := lower(p.readName())
	if p.skip("(") {
		name += "("
	}
	switch name {
	case "first-child", "first-of-type":
		return test{op: "nth" + name[len("first"):], first: 1}
	case "nth-child(", "nth-of-type(":
		t = p.readPosition()
		t.op = name[:len(name)-1]
	case "not(":
		if depth == maxNegations {
			p.fail(errSyntax)
			return t
		}
		t = test{op: "not", negated: p.readList(depth + 1)}
	default:
		p.fail(errPseudo)
	}
	p.skipSpace()
	if !p.close(")") {
		p.fail(errToken)
	}
	return t
}

var position = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?i:(odd)|(even)|([+-]?)(\d*)n(?:\s*([+-])\s*(\d+))?|([+-]?\d+))`)
})

// readPosition reads an+b.
func (p *parser) readPosition() test {
	p.skipSpace()
	m := position().FindStringSubmatch(p.rest)
	if m == nil {
		p.failHere(errToken)
		return test{}
	}
	p.rest = p.rest[len(m[0]):]
	parse := func(s string) int {
		n, _ := strconv.ParseInt(s, 10, 32) // 0 if it is empty, and clamped if it is too large
		return int(n)
	}
	switch {
	case m[1] != "":
		return test{step: 2, first: 1}
	case m[2] != "":
		return test{step: 2}
	case m[7] != "":
		return test{first: parse(m[7])}
	case m[4] == "":
		m[4] = "1"
	}
	return test{step: parse(m[3] + m[4]), first: parse(m[5] + m[6])}
}
