package transport

import (
	"encoding"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync"
	"unicode/utf8"

	vmsgpack "github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor/codec/fieldtag"
	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// A few bytes can decode into much memory. 4 MiB of nils in a list of structs of 350 bytes take 1.4
// GiB, because a decoder allocates the list before it reads the items. So the memory for a value is
// estimated from its bytes and its type before it is decoded. The value is refused if that exceeds
// limitBase plus limitPerByte for each byte. Real arguments stay far below: a row of a table has
// perhaps 20 bytes of names and values and becomes a struct of 300 bytes. Up to about 10,000 rows
// may even be empty.
const (
	limitBase    = 4 << 20
	limitPerByte = 32

	// Memory for an any: the value with its box, an entry of a map, and a map.
	anySize, anyEntry, anyMap = 32, 64, 320
)

// ValidateFor is Validate for bytes that will be decoded into a value of type t. isJSON says that
// the bytes are JSON and not msgpack. For JSON, it only estimates the memory.
func ValidateFor(t reflect.Type, isJSON bool, b []byte) error {
	return validateFor(t, isJSON, b, limitBase)
}

// bodyBase is the base of the budget in DecodeBody.
const bodyBase = 256 << 10

// DecodeBody decodes the body of a request or of a response. The bytes need not be trusted: it
// refuses a body that would take much more memory than its bytes do.
func DecodeBody(b []byte, into any) error {
	if err := validateFor(reflect.TypeOf(into).Elem(), false, b, bodyBase); err != nil {
		return err
	}
	return vmsgpack.Unmarshal(b, into)
}

func validateFor(t reflect.Type, isJSON bool, b []byte, base uint64) error {
	if !isJSON {
		if err := Validate(b); err != nil {
			return err
		}
		if h, _ := msgpack.ReadHeader(b); h.Items == 0 { // no list and no map, or an empty one
			return nil
		}
	}
	p := costOf(t)
	if p == nil || p.most*uint64(len(b)) <= base { // this is the usual case
		return nil
	}
	budget := base + limitPerByte*uint64(len(b))
	e := estimator{budget: budget}
	if isJSON {
		e.json(p, b, 0)
	} else {
		e.msgpack(p, b)
	}
	if e.cost > budget {
		return fmt.Errorf(
			"transport: decoding %d bytes would take more than %d bytes of memory as a %v: "+
				"send fewer items at once, or []byte",
			len(b), budget, t,
		)
	}
	return nil
}

// typeCost describes the memory that decoding a type allocates, besides the destination itself. A
// nil typeCost means that a value takes no more memory than its encoding.
type typeCost struct {
	kind   reflect.Kind
	size   uint64               // size of an element, an entry, or what a pointer points to
	elem   *typeCost            // for a list, a map or a pointer
	key    *typeCost            // for a map
	fields map[string]*typeCost // for a struct, by lower-case name or tag
	list   []*typeCost          // the same fields in order
	most   uint64               // for the root: no byte takes more than this
}

var typeCosts sync.Map // reflect.Type → *typeCost

func costOf(t reflect.Type) *typeCost {
	if p, ok := typeCosts.Load(t); ok {
		return p.(*typeCost)
	}
	f := costFinder{seen: map[reflect.Type]*typeCost{}}
	p := f.find(t)
	if p != nil {
		root := *p
		root.most = f.most
		p = &root
	}
	typeCosts.Store(t, p)
	return p
}

type costFinder struct {
	seen map[reflect.Type]*typeCost
	most uint64
}

var ownDecoders = []reflect.Type{
	reflect.TypeFor[vmsgpack.CustomDecoder](),
	reflect.TypeFor[vmsgpack.Unmarshaler](),
	reflect.TypeFor[encoding.BinaryUnmarshaler](),
	reflect.TypeFor[encoding.TextUnmarshaler](),
}

func (f *costFinder) find(t reflect.Type) *typeCost {
	if p, ok := f.seen[t]; ok {
		return p
	}
	for _, i := range ownDecoders {
		if t.Implements(i) || reflect.PointerTo(t).Implements(i) {
			return nil // the type's own code is responsible
		}
	}
	p := &typeCost{kind: t.Kind()}
	switch t.Kind() {
	case reflect.Interface:
		p.size = anySize
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return nil
		}
		p.size = 2 * uint64(t.Elem().Size()) // once to allocate, once to append
	case reflect.Array:
	case reflect.Map:
		p.size = 2*uint64(t.Key().Size()+t.Elem().Size()) + 16
	case reflect.Pointer:
		p.size = uint64(t.Elem().Size())
	case reflect.Struct:
		p.fields = make(map[string]*typeCost)
	default:
		return nil
	}
	f.seen[t] = p
	f.most += p.size + anyMap + anyEntry
	switch t.Kind() {
	case reflect.Map:
		p.key, p.elem = f.find(t.Key()), f.find(t.Elem())
	case reflect.Struct:
		f.fields(p, t)
	case reflect.Interface:
		p.elem, p.key = p, p
	default:
		p.elem = f.find(t.Elem())
	}
	return p
}

func (f *costFinder) fields(p *typeCost, t reflect.Type) {
	for i := range t.NumField() {
		s := t.Field(i)
		within := f.find(s.Type)
		p.list = append(p.list, within)
		names := []string{s.Name}
		for _, tag := range []string{"msgpack", "json"} {
			if n := fieldtag.Read(s, tag).Name; n != "" {
				names = append(names, n)
			}
		}
		for _, n := range names {
			p.fields[fold(n)] = within
		}
		in := within
		for in != nil && in.kind == reflect.Pointer {
			in = in.elem
		}
		if in != nil && in.kind == reflect.Struct { // its fields may be inlined
			for n, w := range in.fields {
				if _, own := p.fields[n]; !own {
					p.fields[n] = w
				}
			}
		}
	}
}

// child returns the typeCost for item i of a list, or for value i of a map.
func (p *typeCost) child(i uint64) *typeCost {
	switch {
	case p == nil:
		return nil
	case p.kind == reflect.Struct && i < uint64(len(p.list)):
		return p.list[i]
	}
	return p.elem
}

// estimator adds up the memory that a value would take.
type estimator struct{ cost, budget uint64 }

func (e *estimator) add(n, each uint64) {
	if each > 0 && n > (math.MaxUint64-e.cost)/each {
		e.cost = math.MaxUint64
		return
	}
	e.cost += n * each
}

// through follows pointers and adds what each of them allocates.
func (e *estimator) through(p *typeCost) *typeCost {
	for range MaxDepth {
		if p == nil || p.kind != reflect.Pointer {
			return p
		}
		e.add(1, p.size)
		p = p.elem
	}
	return nil // a type that only points to itself has no values
}

// open adds the memory for a map itself; entries adds that for n entries of a list or map.
func (e *estimator) open(p *typeCost, isMap bool) {
	if isMap && p != nil && (p.kind == reflect.Interface || p.kind == reflect.Map) {
		e.add(1, anyMap)
	}
}

func (e *estimator) entries(p *typeCost, n uint64, isMap bool) {
	switch {
	case p == nil:
	case p.kind == reflect.Interface && isMap:
		e.add(n, anyEntry)
	case p.kind == reflect.Map && isMap,
		p.kind == reflect.Slice && !isMap,
		p.kind == reflect.Interface:
		e.add(n, p.size)
	}
}

// msgpack adds the memory for the value at the beginning of b, which Validate must have checked. It
// returns the rest of b.
func (e *estimator) msgpack(p *typeCost, b []byte) []byte {
	h, err := msgpack.ReadHeader(b)
	if err != nil {
		return nil
	}
	b = b[h.End:]
	if h.Kind == msgpack.Nil {
		return b
	}
	p = e.through(p)
	n, isMap := uint64(h.Items), h.Kind == msgpack.Map
	if isMap {
		n /= 2
	}
	e.open(p, isMap)
	e.entries(p, n, isMap)
	for i := uint64(0); i < n && len(b) > 0 && e.cost <= e.budget; i++ {
		child := p.child(i)
		if isMap {
			name := b
			b = e.msgpack(p.keys(), b)
			if p != nil && p.kind == reflect.Struct {
				key, _ := msgpack.ReadHeader(name)
				child = p.findField(name[key.Start:key.End])
			}
		}
		b = e.msgpack(child, b)
	}
	return b
}

func (p *typeCost) keys() *typeCost {
	if p == nil {
		return nil
	}
	return p.key
}

// findField returns the typeCost of a struct's field. It folds a name in ASCII without allocating.
// Otherwise each key would cost allocations once a body is just long enough to need an estimate.
func (p *typeCost) findField(name []byte) *typeCost {
	folded := make([]byte, 0, 64)
	for _, c := range name {
		if c >= utf8.RuneSelf {
			return p.fields[fold(string(name))]
		}
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		folded = append(folded, c)
	}
	return p.fields[string(folded)]
}

// fold returns the same text for all names that a decoder treats as one field. A name that the
// decoder matches and the typeCost does not would escape the budget. Lower case alone misses "ſ".
func fold(name string) string { return strings.ToLower(strings.ToUpper(name)) }

// unescape returns the text of a JSON string that is given without its quotes.
func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var text string
	_ = json.Unmarshal([]byte(`"`+s+`"`), &text) // the decoder refuses an invalid string
	return text
}

// json adds the memory for the value at the beginning of b and returns the rest of b. It accepts
// bytes that are not JSON; the decoder refuses them.
func (e *estimator) json(p *typeCost, b []byte, depth int) []byte {
	const deepest = 10_000 // the decoder goes no deeper
	b = jsonSpace(b)
	if len(b) == 0 || depth > deepest || e.cost > e.budget {
		return nil
	}
	switch c := b[0]; c {
	case '"':
		_, rest := jsonString(b)
		return rest
	case '[', '{':
		return e.jsonItems(e.through(p), b[1:], c == '{', depth+1)
	}
	for len(b) > 0 && strings.IndexByte(",:]}[{\"", b[0]) < 0 {
		b = b[1:]
	}
	return b
}

func (e *estimator) jsonItems(p *typeCost, b []byte, isMap bool, depth int) []byte {
	e.open(p, isMap)
	for i := uint64(0); e.cost <= e.budget; i++ {
		b = jsonSpace(b)
		if len(b) == 0 {
			return nil
		}
		switch b[0] {
		case ']', '}':
			return b[1:]
		case ',', ':':
			b = b[1:]
			i--
			continue
		}
		left := len(b)
		child := p.child(i)
		if isMap {
			var name string
			name, b = jsonString(b)
			if p != nil && p.kind == reflect.Struct {
				child = p.fields[fold(unescape(name))]
			}
			if b = jsonSpace(b); len(b) > 0 && b[0] == ':' {
				b = b[1:]
			}
		}
		e.entries(p, 1, isMap)
		if b = e.json(child, b, depth); len(b) >= left {
			return nil // not JSON
		}
	}
	return nil
}

func jsonSpace(b []byte) []byte {
	for len(b) > 0 && (b[0] == ' ' || b[0] == '\n' || b[0] == '\t' || b[0] == '\r') {
		b = b[1:]
	}
	return b
}

// jsonString reads a string without decoding its escapes.
func jsonString(b []byte) (s string, rest []byte) {
	if len(b) == 0 || b[0] != '"' {
		return "", b
	}
	for i := 1; i < len(b); i++ {
		switch b[i] {
		case '\\':
			i++
		case '"':
			return string(b[1:i]), b[i+1:]
		}
	}
	return "", nil
}
