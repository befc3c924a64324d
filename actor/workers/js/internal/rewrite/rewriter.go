package rewrite

import "slices"

// rule is a handler. Those of the document have no selector.
type rule struct {
	kind     kind
	selector []compound
	open     int // how many open elements match; the document counts as one
}

// action is what JavaScript must do next. The numbers are those of runtime/html-rewriter.js.
type action int

const (
	callRule     action = iota // call the handler with this index
	callEndTag                 // call the end tag handler of the element at this depth
	insertStream               // copy the stream with this number
	takeOutput
	giveInput
	finish
)

type rewriter struct {
	charset charset
	rules   []rule
	order   [documentEnd + 1][]int // the rules of each kind, in the order of their calls
	esiVoid bool                   // <esi:include> has no end tag
	size    int                    // of the rules

	scanner    scanner
	namespaces namespaces
	ambiguity  ambiguity
	stack      stack
	output     output

	token    token
	ahead    lexeme // the lexeme after a text, while the handlers get its last chunk
	inText   bool   // handlers have got chunks of a text, but not the last
	removing int    // how many open elements have lost their content
	ended    bool
}

func newRewriter(c charset, rules []rule, check func() error) *rewriter {
	r := &rewriter{charset: c, rules: rules, scanner: scanner{check: check},
		stack: stack{frames: []frame{{}}, names: map[string]*openName{}},
		token: token{lexeme: lexeme{kind: nothing}}, ahead: lexeme{kind: nothing}}
	for i, rule := range rules {
		if rule.selector != nil {
			r.stack.addSelector(rule.selector, i)
			r.order[rule.kind] = append(r.order[rule.kind], i)
		}
	}
	for i, rule := range rules {
		if rule.selector == nil {
			r.rules[i].open = 1
			r.order[rule.kind] = append(r.order[rule.kind], i)
		}
	}
	slices.Reverse(r.order[documentEnd]) // as on Cloudflare
	return r
}

// estimateSize counts the input twice, for the tokenizer's copy.
func (r *rewriter) estimateSize() int {
	return r.size + 2*keptBuffer + 2*cap(r.scanner.buf) + cap(r.output.ready) + cap(r.namespaces) +
		r.stack.estimateSize() + r.token.size + attributeSize*cap(r.token.tag.attributes)
}

// advance works until JavaScript must act.
func (r *rewriter) advance() (action, int, error) {
	for {
		if stream := r.output.drain(); stream != 0 {
			return insertStream, stream, nil
		} else if len(r.output.ready) >= fullOutput {
			return takeOutput, 0, nil
		}
		switch t := &r.token; {
		case t.called < len(t.calls):
			t.called++
			return callRule, t.calls[t.called-1], nil
		case len(t.closings) > 0:
			if c := t.applyClosing(); c.handled {
				return callEndTag, c.depth, nil
			}
		case t.kind != nothing:
			r.finishToken()
		case r.ended:
			return finish, 0, nil
		default:
			if ok, err := r.beginToken(); err != nil || !ok {
				return giveInput, 0, err
			}
		}
	}
}

// beginToken reads a token, and lists its handlers. It returns false if it needs input.
func (r *rewriter) beginToken() (ok bool, err error) {
	l := r.ahead
	r.ahead.kind = nothing
	if l.kind == nothing {
		if l, err = r.scan(); err != nil || l.kind == nothing {
			return false, err
		}
	}
	if r.inText && l.kind != text {
		r.ahead, l = l, lexeme{kind: text}
	}
	t := &r.token
	*t = token{lexeme: l, calls: t.calls[:0], tag: t.tag, hidden: r.removing > 0}
	switch l.kind {
	case startTag:
		err = r.openElement()
	case endTag:
		err = r.closeElements()
	case comment, text, doctype, documentEnd:
		for _, i := range r.order[l.kind] {
			if r.rules[i].open > 0 {
				t.calls = append(t.calls, i)
			}
		}
	}
	r.inText = l.kind == text && len(l.raw) > 0 && len(t.calls) > 0
	r.ended = l.kind == documentEnd
	return true, err
}

func (r *rewriter) isWanted(k kind) bool {
	return slices.ContainsFunc(r.order[k], func(i int) bool { return r.rules[i].open > 0 })
}

// scan returns the next lexeme. A text for handlers does not end within a character.
func (r *rewriter) scan() (lexeme, error) {
	s := &r.scanner
	if len(r.rules) == 0 && s.at < len(s.buf) {
		return s.take(opaque, len(s.buf)-s.at), nil
	}
	l, err := s.scan(r.isWanted(comment))
	if l.kind == text && s.at == len(s.buf) && !s.last && r.isWanted(text) {
		s.at -= len(l.raw)
		l = s.take(text, r.charset.measureWhole(l.raw))
	}
	return l, err
}

func (r *rewriter) openElement() error {
	t := &r.token
	if err := t.tag.read(t.raw); err != nil {
		return err
	}
	name := r.readName()
	if err := r.ambiguity.open(name); err != nil {
		return err
	}
	t.namespace = r.namespaces.open(name, &t.tag)
	if len(r.namespaces) > maxDepth {
		return errDeep
	}
	r.scanner.allowCDATA = r.namespaces.findCurrent(0) != inHTML
	if t.namespace == inHTML && hasRawText(name) {
		r.scanner.raw.closer = "/" + name
	}
	if len(r.stack.parts) == 0 {
		return nil
	}
	matched, err := r.stack.push(&candidate{name: name, tag: &t.tag, namespace: t.namespace,
		charset: r.charset, check: r.scanner.check})
	if err != nil {
		return err
	}
	r.countMatches(matched, 1)
	for _, i := range matched {
		if p := r.stack.parts[i]; p.last && r.rules[p.rule].kind == startTag {
			t.calls = append(t.calls, p.rule)
		}
	}
	t.calls, t.removed = slices.Compact(t.calls), t.hidden
	t.void = t.tag.selfClosing
	if t.namespace == inHTML {
		t.void = isVoid(name) || r.esiVoid && (name == "esi:include" || name == "esi:comment")
	}
	if t.void {
		r.popElement()
	}
	return nil
}

func isVoid(name string) bool {
	switch name {
	case "area", "base", "basefont", "bgsound", "br", "col", "embed", "hr", "img", "input", "keygen",
		"link", "meta", "param", "source", "track", "wbr":
		return true
	}
	return false
}

func (r *rewriter) readName() string { return lower(r.charset.decode(r.token.tag.name)) }

func (r *rewriter) countMatches(matched []int32, change int) {
	for _, i := range matched {
		if p := &r.stack.parts[i]; p.last {
			r.rules[p.rule].open += change
		}
	}
}

func (r *rewriter) popElement() frame {
	f, matched := r.stack.pop()
	r.countMatches(matched, -1)
	return f
}

// closeElements closes the innermost element with the end tag's name, and all within it.
func (r *rewriter) closeElements() error {
	t := &r.token
	if err := t.tag.read(t.raw); err != nil {
		return err
	}
	name := r.readName()
	r.ambiguity.close(name)
	r.namespaces.close(name)
	r.scanner.allowCDATA = r.namespaces.findCurrent(0) != inHTML
	for open := r.stack.names[name] != nil; open; {
		f := r.popElement()
		open = f.name.text != name
		if f.extra != nil && f.closing != nil {
			t.closings = append(t.closings, f.closing)
			if f.closing.removesContent {
				r.removing--
			}
		}
	}
	t.hidden = r.removing > 0
	return nil
}

// finishToken writes the token with its edits.
func (r *rewriter) finishToken() {
	t, o := &r.token, &r.output
	if t.closing != nil {
		r.stack.extendTop(t.size).closing = t.closing
		if t.closing.removesContent {
			r.removing++
		}
	}
	switch {
	case t.hidden && t.kind != documentEnd:
	case t.before == nil && !t.removed:
		o.write(content{data: t.format(), html: true})
		if t.kind == text && len(t.raw) > 0 {
			o.dangles = t.raw[len(t.raw)-1] == '<' && r.scanner.raw.closer == ""
		}
		o.queue = t.appendAfter(o.queue)
	case t.removed:
		o.queue = t.appendAfter(append(append(o.queue, t.before...), t.replacement))
	default:
		own := content{data: t.format(), html: true}
		o.queue = t.appendAfter(append(append(o.queue, t.before...), own))
	}
	t.kind = nothing
}
