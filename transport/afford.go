package transport

import (
	"encoding"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync"

	"github.com/vmihailenco/msgpack/v5"
)

// A few bytes can decode into much memory. 4 MiB of nils in a list of structs of 350 bytes take 1.4
// GiB, because a decoder allocates the list before it reads the items. So the memory for a value is
// estimated from its bytes and its type before it is decoded. The value is refused if that exceeds
// affordBase plus affordPerByte for each byte. Real arguments stay far below: a row of a table has
// perhaps 20 bytes of names and values and becomes a struct of 300 bytes. Up to about 10,000 rows
// may even be empty.
const (
	affordBase    = 4 << 20
	affordPerByte = 32

	// Memory for an any: the value with its box, an entry of a map, and a map.
	anySize, anyEntry, anyMap = 32, 64, 320
)

// SkimFor is Skim for bytes that will be decoded into a value of type t. isJSON says that the bytes
// are JSON and not msgpack. For JSON, it only estimates the memory.
func SkimFor(t reflect.Type, isJSON bool, b []byte) error {
	return skimFor(t, isJSON, b, affordBase)
}

// bodyBase is the base of the budget in DecodeBody.
const bodyBase = 256 << 10

// DecodeBody decodes the body of a request or of a response. The bytes need not be trusted: it
// refuses a body that would take much more memory than its bytes do.
func DecodeBody(b []byte, into any) error {
	if err := skimFor(reflect.TypeOf(into).Elem(), false, b, bodyBase); err != nil {
		return err
	}
	return msgpack.Unmarshal(b, into)
}

func skimFor(t reflect.Type, isJSON bool, b []byte, base uint64) error {
	if !isJSON {
		if err := Skim(b); err != nil {
			return err
		}
		if items, _, _, _ := skimHead(b, false); items == 0 { // no list and no map, or an empty one
			return nil
		}
	}
	p := planOf(t)
	if p == nil || p.most*uint64(len(b)) <= base { // this is the usual case
		return nil
	}
	budget := base + affordPerByte*uint64(len(b))
	r := reckoner{budget: budget}
	if isJSON {
		r.json(p, b, 0)
	} else {
		r.msgpack(p, b)
	}
	if r.cost > budget {
		return fmt.Errorf(
			"transport: %d bytes would take more than %d as a %v: "+
				"send fewer items at once, or []byte",
			len(b), budget, t,
		)
	}
	return nil
}

// plan describes the memory that decoding a type allocates, besides the destination itself. A nil
// plan means that a value takes no more memory than its encoding.
type plan struct {
	kind   reflect.Kind
	size   uint64           // size of an element, an entry, or what a pointer points to
	elem   *plan            // for a list, a map or a pointer
	key    *plan            // for a map
	fields map[string]*plan // for a struct, by lower-case name or tag
	list   []*plan          // the same fields in order
	most   uint64           // for the root: no byte takes more than this
}

var plans sync.Map // reflect.Type → *plan

func planOf(t reflect.Type) *plan {
	if p, ok := plans.Load(t); ok {
		return p.(*plan)
	}
	f := planner{seen: map[reflect.Type]*plan{}}
	p := f.find(t)
	if p != nil {
		root := *p
		root.most = f.most
		p = &root
	}
	plans.Store(t, p)
	return p
}

type planner struct {
	seen map[reflect.Type]*plan
	most uint64
}

var ownDecoders = []reflect.Type{
	reflect.TypeFor[msgpack.CustomDecoder](),
	reflect.TypeFor[msgpack.Unmarshaler](),
	reflect.TypeFor[encoding.BinaryUnmarshaler](),
	reflect.TypeFor[encoding.TextUnmarshaler](),
}

func (f *planner) find(t reflect.Type) *plan {
	if p, ok := f.seen[t]; ok {
		return p
	}
	for _, i := range ownDecoders {
		if t.Implements(i) || reflect.PointerTo(t).Implements(i) {
			return nil // the type's own code is responsible
		}
	}
	p := &plan{kind: t.Kind()}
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
		p.fields = make(map[string]*plan)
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

func (f *planner) fields(p *plan, t reflect.Type) {
	for i := range t.NumField() {
		s := t.Field(i)
		within := f.find(s.Type)
		p.list = append(p.list, within)
		names := []string{s.Name}
		for _, tag := range []string{"msgpack", "json"} {
			if n, _, _ := strings.Cut(s.Tag.Get(tag), ","); n != "" {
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

// child returns the plan for item i of a list, or for value i of a map.
func (p *plan) child(i uint64) *plan {
	switch {
	case p == nil:
		return nil
	case p.kind == reflect.Struct && i < uint64(len(p.list)):
		return p.list[i]
	}
	return p.elem
}

// reckoner adds up the memory that a value would take.
type reckoner struct{ cost, budget uint64 }

func (r *reckoner) add(n, each uint64) {
	if each > 0 && n > (math.MaxUint64-r.cost)/each {
		r.cost = math.MaxUint64
		return
	}
	r.cost += n * each
}

// through follows pointers and adds what each of them allocates.
func (r *reckoner) through(p *plan) *plan {
	for range MaxDepth {
		if p == nil || p.kind != reflect.Pointer {
			return p
		}
		r.add(1, p.size)
		p = p.elem
	}
	return nil // a type that only points to itself has no values
}

// open adds the memory for a map itself; entries adds that for n entries of a list or map.
func (r *reckoner) open(p *plan, isMap bool) {
	if isMap && p != nil && (p.kind == reflect.Interface || p.kind == reflect.Map) {
		r.add(1, anyMap)
	}
}

func (r *reckoner) entries(p *plan, n uint64, isMap bool) {
	switch {
	case p == nil:
	case p.kind == reflect.Interface && isMap:
		r.add(n, anyEntry)
	case p.kind == reflect.Map && isMap,
		p.kind == reflect.Slice && !isMap,
		p.kind == reflect.Interface:
		r.add(n, p.size)
	}
}

// msgpack adds the memory for the value at the beginning of b, which Skim must have checked. It
// returns the rest of b.
func (r *reckoner) msgpack(p *plan, b []byte) []byte {
	items, skip, isMap, err := skimHead(b, false)
	if err != nil || skip > uint64(len(b)) {
		return nil
	}
	if b[0] == 0xc0 {
		return b[1:]
	}
	p = r.through(p)
	b = b[skip:]
	n := items
	if isMap {
		n /= 2
	}
	r.open(p, isMap)
	r.entries(p, n, isMap)
	for i := uint64(0); i < n && len(b) > 0 && r.cost <= r.budget; i++ {
		child := p.child(i)
		if isMap {
			name := b
			b = r.msgpack(p.keys(), b)
			if p != nil && p.kind == reflect.Struct {
				child = p.fields[lowerName(name[:len(name)-len(b)])]
			}
		}
		b = r.msgpack(child, b)
	}
	return b
}

func (p *plan) keys() *plan {
	if p == nil {
		return nil
	}
	return p.key
}

// lowerName returns the text of a key in any encoding, in lower case.
func lowerName(b []byte) string {
	head := 1
	switch {
	case len(b) == 0:
		return ""
	case b[0] == 0xd9 || b[0] == 0xc4:
		head = 2
	case b[0] == 0xda || b[0] == 0xc5:
		head = 3
	case b[0] == 0xdb || b[0] == 0xc6:
		head = 5
	}
	return fold(string(b[min(head, len(b)):]))
}

// fold returns the same text for all names that a decoder treats as one field. A name that the
// decoder matches and the plan does not would escape the budget. Lower case alone misses "ſ".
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
func (r *reckoner) json(p *plan, b []byte, depth int) []byte {
	const deepest = 10_000 // the decoder goes no deeper
	b = jsonSpace(b)
	if len(b) == 0 || depth > deepest || r.cost > r.budget {
		return nil
	}
	switch c := b[0]; c {
	case '"':
		_, rest := jsonString(b)
		return rest
	case '[', '{':
		return r.jsonItems(r.through(p), b[1:], c == '{', depth+1)
	}
	for len(b) > 0 && strings.IndexByte(",:]}[{\"", b[0]) < 0 {
		b = b[1:]
	}
	return b
}

func (r *reckoner) jsonItems(p *plan, b []byte, isMap bool, depth int) []byte {
	r.open(p, isMap)
	for i := uint64(0); r.cost <= r.budget; i++ {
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
			if name, b = jsonString(b); p != nil && p.kind == reflect.Struct {
				child = p.fields[fold(unescape(name))]
			}
			if b = jsonSpace(b); len(b) > 0 && b[0] == ':' {
				b = b[1:]
			}
		}
		r.entries(p, 1, isMap)
		if b = r.json(child, b, depth); len(b) >= left {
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
