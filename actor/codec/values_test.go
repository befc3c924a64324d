package codec

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/vmihailenco/msgpack/v5"
)

var (
	valuesFlag = flag.Int("values", 1000, "how many generated values TestValues checks")
	seedFlag   = flag.Uint64("values-seed", 1, "the seed of the generated values")
)

// Each of these types, as programs store them, has another way to be encoded.
type (
	Level   int   // has only a String method
	Color   uint8 // encoded as text
	Cents   struct{ n int64 }
	Ratio   struct{ A, B int } // encoded as text in JSON
	Guarded struct {           // encoded as JSON, because it has a private field
		N     int
		Names []string
		extra string
	}
	Packed struct{ a, b int64 } // encodes msgpack itself
	Short  struct{ b [3]byte }  // encoded as bytes
	Stamp  struct{ time.Time }
	Noted  struct { // gets the methods of time.Time, which leave Note out
		time.Time
		Note string
	}
	Box[T any] struct{ V T }
	Tree       struct {
		V    int32
		Kids []*Tree         `json:"kids,omitempty"`
		By   map[string]Tree `json:"by,omitempty"`
	}
	Common struct {
		ID   int64 `json:"id"`
		Tags []string
	}
	Shadow struct {
		Common
		ID string `json:"id"`
	}
	Shadowed struct {
		ID string `json:"id"`
		*Common
		More Box[uint16] `json:"more,omitempty"`
	}
	Order struct {
		Common `json:"order"`
		Box[string]
		At   time.Time      `json:"at"`
		Till *time.Time     `json:"till,omitempty"`
		Any  any            `json:"any"`
		Free map[string]any `msgpack:"free,omitempty"`
		Skip int            `json:"-"`
	}
)

func (l Level) String() string { return [...]string{"low", "high"}[l&1] }

func (c Color) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "color-%d", uint8(c)), nil }
func (c *Color) UnmarshalText(b []byte) error {
	_, err := fmt.Sscanf(string(b), "color-%d", (*uint8)(c))
	return err
}
func (c Cents) MarshalJSON() ([]byte, error)  { return json.Marshal(c.n) }
func (c *Cents) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &c.n) }
func (r Ratio) MarshalJSON() ([]byte, error)  { return fmt.Appendf(nil, `"%d/%d"`, r.A, r.B), nil }
func (r *Ratio) UnmarshalJSON(b []byte) error {
	_, err := fmt.Sscanf(string(b), `"%d/%d"`, &r.A, &r.B)
	return err
}

type guardedJSON struct {
	N     int      `json:"n"`
	Names []string `json:"names"`
	Extra string   `json:"extra"`
}

func (g *Guarded) MarshalJSON() ([]byte, error) {
	return json.Marshal(guardedJSON{g.N, g.Names, g.extra})
}
func (g *Guarded) UnmarshalJSON(b []byte) error {
	var j guardedJSON
	err := json.Unmarshal(b, &j)
	g.N, g.Names, g.extra = j.N, j.Names, j.Extra
	return err
}
func (p Packed) EncodeMsgpack(e *msgpack.Encoder) error {
	e.UseArrayEncodedStructs(true) // must not change how later values are encoded
	return e.Encode(struct{ A, B int64 }{p.a, p.b})
}
func (p *Packed) DecodeMsgpack(d *msgpack.Decoder) error {
	var v struct{ A, B int64 }
	err := d.Decode(&v)
	p.a, p.b = v.A, v.B
	return err
}
func (p Packed) MarshalJSON() ([]byte, error)   { return json.Marshal([]int64{p.a, p.b}) }
func (p *Packed) UnmarshalJSON(b []byte) error  { return json.Unmarshal(b, &[]any{&p.a, &p.b}) }
func (c Short) MarshalBinary() ([]byte, error)  { return c.b[:], nil }
func (c *Short) UnmarshalBinary(b []byte) error { copy(c.b[:], b); return nil }
func (c Short) MarshalJSON() ([]byte, error)    { return json.Marshal(c.b[:]) }
func (c *Short) UnmarshalJSON(b []byte) error {
	var s []byte
	err := json.Unmarshal(b, &s)
	copy(c.b[:], s)
	return err
}

// world makes types and values.
type world struct{ *rand.Rand }

var leaves = []reflect.Type{
	reflect.TypeFor[bool](), reflect.TypeFor[int](), reflect.TypeFor[int8](),
	reflect.TypeFor[int16](), reflect.TypeFor[int32](), reflect.TypeFor[int64](),
	reflect.TypeFor[uint](), reflect.TypeFor[uint8](), reflect.TypeFor[uint16](),
	reflect.TypeFor[uint32](), reflect.TypeFor[uint64](), reflect.TypeFor[float32](),
	reflect.TypeFor[float64](), reflect.TypeFor[string](), reflect.TypeFor[[]byte](),
	reflect.TypeFor[[4]byte](), reflect.TypeFor[any](), reflect.TypeFor[time.Time](),
	reflect.TypeFor[time.Duration](), reflect.TypeFor[big.Int](), reflect.TypeFor[*big.Int](),
	reflect.TypeFor[url.URL](), reflect.TypeFor[netip.Addr](),
	reflect.TypeFor[json.Number](), reflect.TypeFor[json.RawMessage](), reflect.TypeFor[Raw](),
	reflect.TypeFor[Level](), reflect.TypeFor[Color](), reflect.TypeFor[Cents](),
	reflect.TypeFor[Ratio](), reflect.TypeFor[Guarded](), reflect.TypeFor[Packed](),
	reflect.TypeFor[Short](), reflect.TypeFor[Stamp](), reflect.TypeFor[Noted](),
	reflect.TypeFor[Box[float32]](), reflect.TypeFor[Tree](), reflect.TypeFor[Shadow](),
	reflect.TypeFor[Shadowed](), reflect.TypeFor[Order](),
}

var keys = []reflect.Type{reflect.TypeFor[string](), reflect.TypeFor[int64](),
	reflect.TypeFor[uint16](), reflect.TypeFor[Level](), reflect.TypeFor[Color](),
	reflect.TypeFor[netip.Addr]()}

func (w world) typ(depth int) reflect.Type {
	if depth == 0 {
		return leaves[w.IntN(len(leaves))]
	}
	switch w.IntN(8) {
	case 0:
		return reflect.SliceOf(w.typ(depth - 1))
	case 1:
		return reflect.MapOf(keys[w.IntN(len(keys))], w.typ(depth-1))
	case 2:
		return reflect.PointerTo(w.typ(depth - 1))
	case 3:
		return reflect.ArrayOf(1+w.IntN(3), w.typ(depth-1))
	case 4, 5:
		var fields []reflect.StructField
		for i := range 1 + w.IntN(4) {
			name := fmt.Sprintf("F%d", i)
			tag := []string{"", fmt.Sprintf(`json:"f%d"`, i), fmt.Sprintf(`json:"f%d,omitempty"`,
				i), `json:",omitempty"`}[w.IntN(4)]
			fields = append(fields, reflect.StructField{Name: name, Type: w.typ(depth - 1),
				Tag: reflect.StructTag(tag)})
		}
		return reflect.StructOf(fields)
	}
	return leaves[w.IntN(len(leaves))]
}

var zones = []*time.Location{time.UTC, time.FixedZone("", 3600), time.FixedZone("", -12600),
	zone("America/New_York"), zone("Asia/Kathmandu"), time.FixedZone("", 1172)}

func zone(name string) *time.Location {
	l, err := time.LoadLocation(name)
	if err != nil {
		panic(err)
	}
	return l
}

func (w world) int() int64 {
	n := int64(w.Uint64() >> w.IntN(64))
	return []int64{n, -n, 0, 1, 9007199254740993, 1234567890123456789, math.MinInt64}[w.IntN(7)]
}

func (w world) float() float64 {
	return []float64{0, 3, -2.5, 0.1, math.MaxFloat64, 1e21, float64(w.int()),
		w.NormFloat64()}[w.IntN(8)]
}

func (w world) text() string {
	return []string{"", "a", "größer 日本", `<"&\>`, "2026-03-02T00:30:00+01:00", "5", "null",
		strings.Repeat("x", w.IntN(300))}[w.IntN(8)]
}

func (w world) time() time.Time {
	t := time.Unix(w.Int64N(8e9)-1.5e9, []int64{0, w.Int64N(1e9)}[w.IntN(2)])
	if w.IntN(10) == 0 {
		return []time.Time{{}, time.Now()}[w.IntN(2)]
	}
	return t.In(zones[w.IntN(len(zones))])
}

// any returns a value as an any has it after decoding.
func (w world) any(depth int) any {
	n := 9
	if depth == 0 {
		n = 7
	}
	switch w.IntN(n) {
	case 0:
		return nil
	case 1:
		return w.int()
	case 2:
		return uint64(math.MaxInt64) + 1 + w.Uint64()>>1
	case 3:
		return w.float()
	case 4:
		return w.text()
	case 5:
		return w.time()
	case 6:
		return w.IntN(2) == 0
	case 7:
		l := make([]any, w.IntN(4))
		for i := range l {
			l[i] = w.any(depth - 1)
		}
		return l
	}
	m := map[string]any{}
	for range w.IntN(4) {
		m[w.text()] = w.any(depth - 1)
	}
	return m
}

func (w world) fill(v reflect.Value, depth int) {
	switch p := v.Addr().Interface().(type) {
	case *any:
		*p = w.any(2)
		return
	case *time.Time:
		*p = w.time()
		return
	case *big.Int:
		p.Lsh(big.NewInt(w.int()), uint(w.IntN(80)))
		return
	case *url.URL:
		*p = url.URL{Scheme: "https", Host: "example.com", Path: "/ä b", RawQuery: "q=1"}
		return
	case *netip.Addr:
		*p = netip.AddrFrom16([16]byte{1, 2, byte(w.IntN(256))})
		return
	case *json.Number:
		*p = json.Number(fmt.Sprint(w.int()))
		return
	case *json.RawMessage:
		*p, _ = json.Marshal(w.text())
		return
	case *Raw:
		if x := w.any(2); x != nil { // an empty Raw is decoded as nil
			*p, _ = Marshal(x)
		}
		return
	case *Cents:
		p.n = w.int()
		return
	case *Guarded:
		*p = Guarded{w.IntN(9), []string{w.text()}, w.text()}
		return
	case *Packed:
		*p = Packed{w.int(), w.int()}
		return
	case *Short:
		p.b = [3]byte{byte(w.IntN(256)), 255}
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(w.IntN(2) == 0)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(w.int() >> (64 - v.Type().Bits()))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(w.Uint64() >> (64 - v.Type().Bits()) >> w.IntN(v.Type().Bits()))
	case reflect.Float32:
		v.SetFloat(float64(float32(w.NormFloat64())))
	case reflect.Float64:
		v.SetFloat(w.float())
	case reflect.String:
		v.SetString(w.text())
	case reflect.Pointer:
		if depth > 0 && w.IntN(3) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			w.fill(v.Elem(), depth-1)
			if holdsNil(v) {
				v.SetZero() // a pointer to nil is decoded as nil
			}
		}
	case reflect.Slice:
		if w.IntN(4) > 0 {
			v.Set(reflect.MakeSlice(v.Type(), w.IntN(max(1, min(4, depth+1))), 10))
			w.items(v, depth)
		}
	case reflect.Array:
		w.items(v, depth)
	case reflect.Map:
		if w.IntN(4) > 0 {
			v.Set(reflect.MakeMap(v.Type()))
			for range w.IntN(max(1, min(4, depth+1))) {
				k, x := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
				w.fill(k, 0)
				w.fill(x, depth-1)
				v.SetMapIndex(k, x)
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() && f.Tag.Get("json") != "-" {
				w.fill(v.Field(i), depth-1)
			}
		}
	}
}

func (w world) items(v reflect.Value, depth int) {
	for i := range v.Len() {
		w.fill(v.Index(i), depth-1)
	}
}

// equality compares values. JSON does not distinguish a whole float from an integer, a time from
// text or, with omitempty, an empty list from none. Earlier versions did not store offsets.
type equality struct{ json, old bool }

func (q equality) equal(a, b reflect.Value) bool {
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() {
		return a.IsValid() == b.IsValid() && q.json &&
			fmt.Sprint(plainJSON(a)) == fmt.Sprint(plainJSON(b))
	}
	if k := a.Kind(); k == reflect.Pointer || k == reflect.Interface {
		return holdsNil(a) == holdsNil(b) && (holdsNil(a) || q.equal(a.Elem(), b.Elem()))
	}
	switch x := a.Interface().(type) {
	case time.Time:
		y := b.Interface().(time.Time)
		return x.Equal(y) && (q.old || offsetOf(x) == offsetOf(y))
	case big.Int:
		y := b.Interface().(big.Int)
		return x.Cmp(&y) == 0
	case json.RawMessage:
		return q.json || bytes.Equal(x, b.Interface().(json.RawMessage))
	case Raw: // an any gets the value that it encodes, whose bytes may then differ
		var xv, yv any
		return errors.Join(Unmarshal(x, &xv), Unmarshal(b.Interface().(Raw), &yv)) == nil &&
			q.equal(reflect.ValueOf(&xv).Elem(), reflect.ValueOf(&yv).Elem())
	}
	switch a.Kind() {
	case reflect.Slice, reflect.Array:
		if a.Len() != b.Len() || a.Kind() == reflect.Slice && a.IsNil() != b.IsNil() && !q.json &&
			!q.old {
			return false
		}
		for i := range a.Len() {
			if !q.equal(a.Index(i), b.Index(i)) {
				return false
			}
		}
		return true
	case reflect.Map:
		if a.Len() != b.Len() || a.IsNil() != b.IsNil() && !q.json && !q.old {
			return false
		}
		for it := a.MapRange(); it.Next(); {
			if !q.equal(it.Value(), b.MapIndex(it.Key())) {
				return false
			}
		}
		return true
	case reflect.Struct:
		for i := range a.NumField() {
			f := a.Type().Field(i)
			if !f.IsExported() {
				return reflect.DeepEqual(a.Interface(), b.Interface())
			}
			if f.Tag.Get("json") != "-" && !q.equal(a.Field(i), b.Field(i)) {
				return false
			}
		}
		return true
	}
	return a.Interface() == b.Interface()
}

func holdsNil(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return v.IsNil() || holdsNil(v.Elem())
	case reflect.Slice, reflect.Map:
		return v.IsNil()
	}
	return false
}

func plainJSON(v reflect.Value) any {
	b, _ := json.Marshal(v.Interface())
	var x any
	_ = json.Unmarshal(b, &x)
	return x
}

// wider returns a type that can hold the values of t.
func (w world) wider(t reflect.Type) reflect.Type {
	if w.IntN(4) == 0 && t.Kind() != reflect.Pointer {
		return reflect.PointerTo(t)
	}
	if hasOwn(t) || both(t, toJSON, fromJSON) || t == rawType || t == jsonNumberType {
		return t
	}
	switch t.Kind() {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Uint8, reflect.Uint16,
		reflect.Uint32:
		types := []reflect.Type{reflect.TypeFor[int64](), reflect.TypeFor[any](),
			reflect.TypeFor[float64]()}
		if t.Bits() == 64 {
			types = types[:2]
		}
		return types[w.IntN(len(types))]
	case reflect.Float32:
		return reflect.TypeFor[float64]()
	case reflect.String:
		return []reflect.Type{reflect.TypeFor[[]byte](), reflect.TypeFor[any]()}[w.IntN(2)]
	case reflect.Array:
		if t.Elem().Kind() != reflect.Uint8 {
			return reflect.SliceOf(w.wider(t.Elem()))
		}
	case reflect.Slice:
		if t.Elem().Kind() != reflect.Uint8 {
			return reflect.SliceOf(w.wider(t.Elem()))
		}
	case reflect.Map:
		return []reflect.Type{reflect.MapOf(t.Key(), w.wider(t.Elem())),
			reflect.TypeFor[any]()}[w.IntN(2)]
	case reflect.Struct:
		if t.Name() != "" {
			return reflect.TypeFor[map[string]any]()
		}
		fields := []reflect.StructField{{Name: "New", Type: reflect.TypeFor[string]()}}
		for i := range t.NumField() {
			f := t.Field(i)
			fields = append(fields, reflect.StructField{Name: f.Name, Tag: f.Tag,
				Type: w.wider(f.Type)})
		}
		return reflect.StructOf(fields)
	}
	return t
}

// library decodes and encodes as earlier versions did.
func oldMarshal(v any) (b []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = errors.New("panic")
		}
	}()
	var buf bytes.Buffer
	e := msgpack.NewEncoder(&buf)
	e.SetCustomStructTag("json")
	e.UseCompactInts(true)
	e.SetSortMapKeys(true)
	err = e.Encode(v)
	return buf.Bytes(), err
}

func oldUnmarshal(b []byte, into any) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = errors.New("panic")
		}
	}()
	r := bytes.NewReader(b)
	d := msgpack.NewDecoder(r)
	d.SetCustomStructTag("json")
	d.UseLooseInterfaceDecoding(true)
	if err = d.Decode(into); err == nil && r.Len() > 0 {
		err = errors.New("more bytes")
	}
	return err
}

// TestValues checks the promise of Marshal: a value that it accepts is decoded as an equal one.
// That holds in every time zone, for new and used variables, after the variable's type became one
// that can hold the same values, and for calls from Go and in JSON. Earlier versions can read what
// they could have stored themselves, and this version reads what they stored.
func TestValues(t *testing.T) {
	defer func(l *time.Location) { time.Local = l }(time.Local)
	read, older := 0, 0
	for n := range *valuesFlag {
		w := world{rand.New(rand.NewPCG(*seedFlag, uint64(n)))}
		typ := w.typ(3)
		time.Local = zones[w.IntN(len(zones))]
		x, y := reflect.New(typ), reflect.New(typ)
		w.fill(x.Elem(), 4)
		w.fill(y.Elem(), 4)
		bad := func(what string, err error, b []byte, got reflect.Value) {
			t.Helper()
			t.Errorf("value %d: %s: %v\na %v\n%+v\nas % .300x\ncame back as\n%+v", n, what, err,
				typ, x.Elem(), b, got)
		}
		b, err := Marshal(x.Elem().Interface())
		if err != nil {
			bad("Marshal", err, nil, x.Elem())
			continue
		}
		time.Local = zones[w.IntN(len(zones))]
		got := reflect.New(typ)
		if err := Unmarshal(b, got.Interface()); err != nil ||
			!(equality{}).equal(x.Elem(), got.Elem()) {
			bad("into a fresh variable", err, b, got.Elem())
			continue
		}
		if again, err := Marshal(got.Elem().Interface()); err != nil || !bytes.Equal(b, again) {
			bad("encoded again, it has other bytes", err, again, got.Elem())
		}
		w.used(bad, typ, x, y, b)
		w.changed(bad, typ, x, b)
		w.fromJSON(bad, typ, x)

		// Earlier versions.
		old := equality{old: true}
		ob, err := oldMarshal(x.Elem().Interface())
		fresh := reflect.New(typ)
		if err != nil || oldUnmarshal(ob, fresh.Interface()) != nil ||
			!old.equal(x.Elem(), fresh.Elem()) {
			continue // they could not store it
		}
		older++
		fresh = reflect.New(typ)
		if err := Unmarshal(ob, fresh.Interface()); err != nil ||
			!old.equal(x.Elem(), fresh.Elem()) {
			bad("what an earlier version wrote", err, ob, fresh.Elem())
		}
		fresh = reflect.New(typ)
		if err := oldUnmarshal(b, fresh.Interface()); err == nil &&
			old.equal(x.Elem(), fresh.Elem()) {
			read++
		} else if !strings.Contains(fmt.Sprintf("%x", b), "db000000") {
			bad("read by an earlier version", err, b, fresh.Elem())
		}
		if t.Failed() && n > 50 {
			break
		}
	}
	t.Logf("earlier versions could have stored %d of %d values, and read %d of them", older,
		*valuesFlag, read)
}

type report = func(what string, err error, b []byte, got reflect.Value)

// used decodes x into a variable that holds a copy of y.
func (w world) used(bad report, typ reflect.Type, x, y reflect.Value, b []byte) {
	yb, err := Marshal(y.Elem().Interface())
	got, kept := reflect.New(typ), reflect.New(typ)
	if err = errors.Join(err, Unmarshal(yb, got.Interface())); err == nil {
		kept.Elem().Set(got.Elem())
		err = Unmarshal(b, got.Interface())
	}
	if err != nil || !(equality{}).equal(x.Elem(), got.Elem()) {
		bad("into a used variable", err, b, got.Elem())
	}
	if !(equality{}).equal(y.Elem(), kept.Elem()) {
		bad("a copy of what the variable held has changed", err, b, kept.Elem())
	}
}

// changed decodes x into a variable of another type, and back.
func (w world) changed(bad report, typ reflect.Type, x reflect.Value, b []byte) {
	other, got := reflect.New(w.wider(typ)), reflect.New(typ)
	err := Unmarshal(b, other.Interface())
	var ob []byte
	if err == nil {
		if ob, err = Marshal(other.Elem().Interface()); err == nil {
			err = Unmarshal(ob, got.Interface())
		}
	}
	if err != nil || !(equality{}).equal(x.Elem(), got.Elem()) {
		bad(fmt.Sprintf("by way of a %v", other.Type().Elem()), err, b, got.Elem())
	}
}

// fromJSON sends x as JSON. The method's argument must be the same as from Go, and so must its
// result.
func (w world) fromJSON(bad report, typ reflect.Type, x reflect.Value) {
	text, err := json.Marshal(x.Interface())
	if err != nil {
		return
	}
	got, plain, q := reflect.New(typ), reflect.New(typ), equality{json: true}
	if json.Unmarshal(text, plain.Interface()) != nil || !q.equal(x.Elem(), plain.Elem()) {
		return // JSON leaves something out, for example a field that another one hides
	}
	if err := UnmarshalJSON(text, got.Interface()); err != nil ||
		!q.equal(x.Elem(), got.Elem()) {
		bad("from JSON", err, text, got.Elem())
	}
	got = reflect.New(typ)
	if text, err = MarshalJSON(x.Elem().Interface()); err == nil {
		err = json.Unmarshal(text, got.Interface())
	}
	if err != nil || !q.equal(x.Elem(), got.Elem()) {
		bad("a result in JSON", err, text, got.Elem())
	}
}
