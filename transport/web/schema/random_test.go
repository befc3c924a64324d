package schema

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"strconv"
	"time"
)

// These types have what reflect cannot make: names, methods, cycles and unexported parts.
type (
	// level is text in both directions, and shown only as a result.
	level uint8
	shown int
	// parsed is text only as an argument.
	parsed int
	// stamp has its method only for pointers.
	stamp struct{ n int }
	chain struct {
		Next *chain
		All  map[string]*chain `json:"all,omitempty"`
	}
	inner struct {
		A int8
		B *string `json:"b,string"`
	}
	outer struct {
		inner
		*Left
		Right
		B bool
	}
	Left  struct{ Both, L uint16 }
	Right struct {
		Both string
		A    float32
	}
	tagged struct {
		Size  *string   `enum:"s,m" doc:"How large."`
		Sizes []*string `enum:"s,m"`
		Wait  int64     `default:"5s"`
	}
	box[T any] struct{ V T }
	größe      struct{ N int }
)

func (l level) MarshalText() ([]byte, error)  { return fmt.Append(nil, "level", uint8(l)), nil }
func (l *level) UnmarshalText([]byte) error   { return nil }
func (shown) MarshalText() ([]byte, error)    { return []byte("shown"), nil }
func (*parsed) UnmarshalText([]byte) error    { return nil }
func (s *stamp) MarshalText() ([]byte, error) { return fmt.Append(nil, s.n), nil }
func (*stamp) UnmarshalText([]byte) error     { return nil }

func typesOf(values ...any) (all []reflect.Type) {
	for _, v := range values {
		all = append(all, reflect.TypeOf(v))
	}
	return all
}

var (
	leaves = append(typesOf(false, "", 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0),
		uint16(0), uint32(0), uint64(0), uintptr(0), float32(0), 0.0, []byte{}, [2]byte{},
		time.Time{}, time.Second, json.Number(""), json.RawMessage{}, big.Int{}, level(0), shown(0),
		parsed(0), stamp{}, chain{}, outer{}, tagged{}, tree{}, box[[]*chain]{}, größe{}),
		reflect.TypeFor[any](), reflect.TypeFor[fmt.Stringer]())
	// picky types refuse most text, which no schema says.
	picky = typesOf(net.IP{}, netip.Addr{}, big.Float{})
	keys  = typesOf("", "", 0, uint8(0), level(0), shown(0))
)

// dice makes types and values.
type dice struct {
	*rand.Rand
	leaves []reflect.Type
}

func pick[T any](d dice, all ...T) T { return all[d.IntN(len(all))] }

func (d dice) typ(depth int) reflect.Type {
	if depth == 0 {
		return pick(d, d.leaves...)
	}
	elem := d.typ(d.IntN(depth))
	switch d.IntN(8) {
	case 0, 1:
		return reflect.PointerTo(elem)
	case 2:
		return reflect.SliceOf(elem)
	case 3:
		return reflect.ArrayOf(d.IntN(3), elem)
	case 4:
		return reflect.MapOf(pick(d, keys...), elem)
	}
	return d.structure(depth)
}

// structure returns a struct whose few names often meet those of the structs that it embeds.
func (d dice) structure(depth int) reflect.Type {
	var fields []reflect.StructField
	for _, i := range d.Perm(5)[:d.IntN(5)] {
		f := reflect.StructField{Name: string(rune('A' + i)), Type: d.typ(d.IntN(depth))}
		if depth > 1 && d.IntN(3) == 0 {
			f.Anonymous, f.Type = true, d.structure(depth-1)
			if d.IntN(2) == 0 {
				f.Type = reflect.PointerTo(f.Type)
			}
		}
		options := pick(d, "", "", ",omitempty", ",omitzero", ",string", ",string,omitempty", ",")
		f.Tag = reflect.StructTag("json:" + strconv.Quote(
			pick(d, "", "", "", "", "A", "B", "x", "-", "omitempty", "no'name", "ü b")+options))
		fields = append(fields, f)
	}
	return reflect.StructOf(fields)
}

// fill sets v to a value in which much is zero, empty or extreme.
func (d dice) fill(v reflect.Value, depth int) {
	t := v.Type()
	if known, ok := map[reflect.Type]any{
		reflect.TypeFor[time.Time]():       time.Unix(1e9, 5),
		reflect.TypeFor[json.Number]():     json.Number("1.5e3"),
		reflect.TypeFor[json.RawMessage](): json.RawMessage(`[{"a":null}]`),
		reflect.TypeFor[big.Int]():         *big.NewInt(-7),
		reflect.TypeFor[net.IP]():          net.IPv6loopback,
		reflect.TypeFor[tagged]():          tagged{Size: new("s"), Sizes: []*string{nil}},
	}[t]; ok {
		if d.IntN(2) == 0 {
			v.Set(reflect.ValueOf(known))
		}
		return
	}
	switch {
	case depth == 0 || d.IntN(4) == 0:
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if v.Field(i).CanSet() {
				d.fill(v.Field(i), depth-1)
			}
		}
	case v.CanInt():
		v.SetInt(pick[int64](d, math.MinInt64, math.MaxInt64) >> (64 - t.Bits()))
	case v.CanUint():
		v.SetUint(math.MaxUint64 >> (64 - t.Bits()))
	case v.CanFloat():
		v.SetFloat(pick(d, 1.5, -1e-9, 1e30))
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString(pick(d, "a", "\"ü\\\n<\x00"))
	case t.Kind() == reflect.Interface:
		v.Set(reflect.ValueOf(time.Second))
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		d.fill(v.Elem(), depth-1)
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range d.IntN(3) {
			key, elem := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			d.fill(key, 1)
			d.fill(elem, depth-1)
			v.SetMapIndex(key, elem)
		}
	default:
		if t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, d.IntN(3), 2))
		}
		for i := range v.Len() {
			d.fill(v.Index(i), depth-1)
		}
	}
}
