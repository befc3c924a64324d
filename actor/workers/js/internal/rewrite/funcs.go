package rewrite

import "github.com/ringfence/ringfence/actor/workers/js/engine"

// refuse returns an error as Cloudflare words it.
func refuse(message string) error { return engine.Throw("TypeError", "Parser error: %s", message) }

// selectorSize estimates the bytes that one byte of a selector takes when it is parsed.
const selectorSize = 64

// Funcs returns the functions for one VM. runtime/border.d.ts has their signatures. check enforces
// the limit of CPU time.
func Funcs(check func() error) map[string]engine.Func {
	return map[string]engine.Func{
		"checkSelector": func(a engine.Args) (any, error) {
			_, err := parseSelector(a.Text(0))
			return nil, err
		},
		"openRewriter": func(a engine.Args) (any, error) { return open(a, check) },
		"closeRewriter": func(a engine.Args) (any, error) {
			a.Native(0).Close()
			return nil, nil
		},
		"writeHTML": bind(func(r *rewriter, a engine.Args) (any, error) {
			r.scanner.write(a.Bytes(0), a.Bool(1))
			return nil, nil
		}),
		"advanceHTML": bind(func(r *rewriter, _ engine.Args) (any, error) {
			next, n, err := r.advance()
			return n<<3 | int(next), err
		}),
		"insertHTML": bind(func(r *rewriter, a engine.Args) (any, error) {
			return nil, r.output.insert(a.Bytes(0), a.Bool(1), r.charset)
		}),
		"takeHTML": bind(func(r *rewriter, _ engine.Args) (any, error) {
			return r.output.take(), nil
		}),
		"readToken":   bind(readToken),
		"changeToken": bind(changeToken),
		"editToken": bind(func(r *rewriter, a engine.Args) (any, error) {
			c := r.charset.makeContent(a.Text(1), a.Bool(2))
			c.stream = a.Int(1)
			r.token.edit(a.Text(0), c)
			return nil, nil
		}),
		"watchEndTag": bind(func(r *rewriter, _ engine.Args) (any, error) { return r.watchEndTag() }),
	}
}

func open(a engine.Args, check func() error) (any, error) {
	c, err := findCharset(a.Text(0))
	if err != nil {
		return nil, err
	}
	list, size := a.List(1), 0
	rules := make([]rule, len(list))
	for i := range rules {
		given := list.List(i)
		rules[i].kind = kind(given.Int(0))
		if selector, ok := given.Any(1).(string); ok {
			if rules[i].selector, err = parseSelector(selector); err != nil {
				return nil, err
			}
		}
		if size += selectorSize * (1 + len(given.Text(1))); size > selectorSize*maxSelector {
			return nil, errLongSelectors
		}
	}
	r := newRewriter(c, rules, check)
	r.esiVoid, r.size = a.Bool(2), size
	return &engine.Native{Value: r}, nil // its first use counts its size, and may be refused
}

// bind returns a function whose first argument is a rewriter. It counts that one's memory.
func bind(f func(*rewriter, engine.Args) (any, error)) engine.Func {
	return func(a engine.Args) (any, error) {
		n := a.Native(0)
		if n == nil {
			return nil, engine.Throw("TypeError", "The rewriter is closed.")
		}
		r := n.Value.(*rewriter)
		result, err := f(r, a[1:])
		if err == nil {
			err = n.Grow(r.estimateSize())
		}
		return result, err
	}
}

func readToken(r *rewriter, a engine.Args) (any, error) {
	t := &r.token
	switch a.Text(0) {
	case "name":
		return r.readName(), nil
	case "namespace":
		return namespaceURIs[t.namespace], nil
	case "text":
		return r.readText(), nil
	case "last":
		return len(t.raw) == 0, nil
	case "removed":
		return t.removed, nil
	case "doctype":
		return readDoctype(r.readText()), nil
	case "attribute":
		if found := r.findAttribute(a.Text(1)); found != nil {
			return r.charset.decode(found.value), nil
		}
	case "attributes":
		pairs := []any{}
		for _, found := range t.tag.listAttributes() {
			pairs = append(pairs,
				[]any{lower(r.charset.decode(found.name)), r.charset.decode(found.value)})
		}
		return pairs, nil
	}
	return nil, nil
}

func changeToken(r *rewriter, a engine.Args) (any, error) {
	switch a.Text(0) {
	case "name":
		return nil, r.rename(a.Text(1))
	case "text":
		return nil, r.setComment(a.Text(1))
	case "setAttribute":
		return nil, r.setAttribute(a.Text(1), a.Text(2))
	case "removeAttribute":
		r.removeAttribute(a.Text(1))
	}
	return nil, nil
}
