package codec

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"
)

type (
	shapely interface{ Area() int }
	square  struct{ Side int }
	plan    struct{ Part shapely }
	owner   struct{ Owner string }
	private struct {
		*owner
		N int
	}
)

func (s square) Area() int { return s.Side * s.Side }

// A value that could not be decoded again is refused, and the error says where it is.
func TestMarshalRefuses(t *testing.T) {
	for want, v := range map[string]any{
		"plans[1].Part: cannot encode a codec.square": map[string][]plan{"plans": {{},
			{square{2}}}},
		"owner: it is embedded as a pointer": private{&owner{"ann"}, 1},
		"Hits: none of its fields is exported": func() any {
			v := &struct{ Hits atomic.Int64 }{}
			v.Hits.Store(5)
			return v
		}(),
		"F: a func() has no encoding":     struct{ F func() }{},
		"C: a complex128 has no encoding": struct{ C complex128 }{1i},
		`a: two keys are both "1"`: map[string]any{"a": map[any]int{1: 1,
			"1": 2}},
		"a: in an any, a map cannot have keys of type": map[string]any{"a": map[square]int{{1}: 1}},
		"[0]: a time outside of the years 0 to 9999": []time.Time{time.Date(12000, 1, 1, 0, 0,
			0, 0, time.FixedZone("", 60))},
		"N: 123456789012345678901 is too large to be kept": struct{ N any }{json.Number("123456789012345678901")},
		"a time outside of the years 0 to 9999": time.Date(12000, 1, 1, 0, 0, 0, 0,
			time.FixedZone("", 60)),
		"[0]: a Raw is not msgpack": []Raw{{0xc1}},
	} {
		if b, err := Marshal(v); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%T: %x, %v; want %q", v, b, err, want)
		}
	}
	for _, v := range []any{plan{}, private{N: 1}, struct {
		Mu sync.Mutex
		N  int
	}{N: 1}, struct{ Err error }{errors.New("text")}} {
		b, err := Marshal(v)
		if err := errors.Join(err,
			Unmarshal(b, reflect.New(reflect.TypeOf(v)).Interface())); err != nil {
			t.Errorf("%T: %v", v, err)
		}
	}
}

// The value in an any is decoded without its type.
func TestAnyForgetsTypes(t *testing.T) {
	for _, c := range []struct{ put, got any }{
		{map[int]string{1: "a"}, map[string]any{"1": "a"}},
		{map[bool]int{true: 1}, map[string]any{"true": int64(1)}},
		{square{2}, map[string]any{"Side": int64(2)}},
		{[]byte("b"), "b"}, {uint8(200), int64(200)}, {float32(1.5), 1.5},
		{time.Second, int64(time.Second)}, {big.NewInt(5), "5"}, {Color(3), "color-3"},
		{json.Number("1234567890123456789"), int64(1234567890123456789)},
		{json.RawMessage(`{"a":[1]}`), map[string]any{"a": []any{int64(1)}}},
		{&square{1}, map[string]any{"Side": int64(1)}},
	} {
		b, err := Marshal(map[string]any{"a": c.put})
		got := map[string]any{}
		if err := errors.Join(err, Unmarshal(b, &got)); err != nil ||
			!reflect.DeepEqual(got["a"], c.got) {
			t.Errorf("%#v: %#v, %v; want %#v", c.put, got["a"], err, c.got)
		}
	}
}

// A field that is newer than the stored value keeps the default that the program has set.
func TestNewFieldsKeepDefaults(t *testing.T) {
	b, err := Marshal(struct {
		A int
		B string `json:",omitempty"`
	}{A: 1})
	v := struct {
		A, New int
		B      string `json:",omitempty"`
	}{5, 10, "old"}
	if err := errors.Join(err, Unmarshal(b, &v)); err != nil || v.A != 1 || v.New != 10 ||
		v.B != "" {
		t.Errorf("%+v, %v", v, err)
	}
}

// A pointer in an any says which type to decode into, as in encoding/json.
func TestPointerInAny(t *testing.T) {
	b, _ := Marshal(square{3})
	var s square
	var into any = &s
	if err := Unmarshal(b, &into); err != nil || s.Side != 3 || into != any(&s) {
		t.Error(s, into, err)
	}
}

func TestNumbersChangeTheirType(t *testing.T) {
	for _, c := range []struct{ put, want any }{
		{3.0, int8(3)}, {int64(5), 5.0}, {0.1, float32(0.1)}, {uint64(1 << 63), float64(1 << 63)},
		{7, *big.NewInt(7)}, {8, json.Number("8")}, {2.5, json.Number("2.5")},
		{3.5, int8(0)}, {300.0, int8(0)}, {-1.0, uint8(0)}, {int64(1<<53 + 1), 0.0},
		{1e300, float32(0)}, {"5", 0}, {1.5, *new(big.Int)},
	} {
		b, err := Marshal(c.put)
		got := reflect.New(reflect.TypeOf(c.want))
		if err = errors.Join(err,
			Unmarshal(b, got.Interface())); (err != nil) != reflect.ValueOf(c.want).IsZero() ||
			err == nil && !reflect.DeepEqual(got.Elem().Interface(), c.want) {
			t.Errorf("%v as a %T: %v, %v", c.put, c.want, got.Elem(), err)
		}
	}
}

// Names of fields match as in encoding/json: an exact match comes first.
func TestFieldNames(t *testing.T) {
	type buy struct {
		Amount int `json:"amount"`
		ID     int
		Id     int
	}
	for name, e := range map[string]struct {
		encode func(any) ([]byte, error)
		decode func([]byte, any) error
	}{"msgpack": {Marshal, Unmarshal}, "JSON": {MarshalJSON, UnmarshalJSON}} {
		for _, c := range []struct {
			sent map[string]int
			want buy
		}{{map[string]int{"Amount": 5}, buy{Amount: 5}}, {map[string]int{"AMOUNT": 7, "amount": 5},
			buy{Amount: 5}}, {map[string]int{"ID": 1, "Id": 2}, buy{ID: 1, Id: 2}}} {
			b, err := e.encode(c.sent)
			var got buy
			if err = errors.Join(err, e.decode(b, &got)); err != nil || got != c.want {
				t.Errorf("%s, %v: %+v, %v", name, c.sent, got, err)
			}
		}
	}
}

func TestJSONText(t *testing.T) {
	for text, good := range map[string]bool{
		`"größer"`: true, `"\u00fc \ud83d\ude00 \\ud83d \n"`: true, `{"a":"\ufffd �"}`: true,
		"\"M\xfcnchen\"": false, `"\ud83d"`: false, `"\ude00\ud83d"`: false,
		`"\ud83d\u0041"`: false, "{\"a\xff\":1}": false,
	} {
		var v any
		var s struct{ S any }
		if err := UnmarshalJSON([]byte(text), &v); (err == nil) != good || !good &&
			!strings.Contains(err.Error(), "UTF-8") {
			t.Errorf("%q: %v, %v", text, v, err)
		}
		if err := UnmarshalJSON(fmt.Appendf(nil, `{"S":%s}`, text),
			&s); (err == nil) != good {
			t.Errorf("%q in a struct: %v", text, err)
		}
	}
	for text, want := range map[string]any{"9007199254740993": int64(9007199254740993),
		"18446744073709551615": uint64(1<<64 - 1), "5.0": 5.0, "1e3": 1000.0,
		"100000000000000000000": 1e20, "123456789012345678901": nil, "1e400": nil} {
		var v struct{ V map[string][]any }
		err := UnmarshalJSON(fmt.Appendf(nil, `{"V":{"k":[%s]}}`, text), &v)
		if want == nil && (err == nil || !strings.HasPrefix(err.Error(), "V.k[0]: ")) ||
			want != nil && (err != nil || v.V["k"][0] != want) {
			t.Errorf("%s: %v, %v", text, v, err)
		}
	}
}

func TestWholeNumbersInJSON(t *testing.T) {
	type v struct {
		N int
		F float64
		S string
		A any
	}
	var got v
	if err := UnmarshalJSON([]byte(`{"N":-5.0,"F":1.5,"S":"5.0\"6.0","A":[2e2,0.5]}`),
		&got); err != nil ||
		!reflect.DeepEqual(got, v{-5, 1.5, `5.0"6.0`, []any{int64(200), 0.5}}) {
		t.Errorf("%+v, %v", got, err)
	}
	if err := UnmarshalJSON([]byte(`{"N":5.5}`), &got); err == nil {
		t.Error("5.5 is taken as an int")
	}
	if b, err := MarshalJSON(*big.NewInt(7)); err != nil || string(b) != "7" {
		t.Errorf("a big.Int: %s, %v", b, err)
	}
}

type compact struct {
	_msgpack struct{} `msgpack:",as_array"` //lint:ignore U1000 the encoder looks at its tag
	A        int
	Common
	B string
}

type interned struct {
	A, B string `msgpack:",intern"`
	C    any    `msgpack:",intern"`
}

// Only earlier versions wrote these forms.
func TestEarlierForms(t *testing.T) {
	for _, v := range []any{interned{"long enough", "long enough", "long enough"},
		compact{A: 1, Common: Common{2, []string{"x"}}, B: "b"}} {
		old, err := oldMarshal(v)
		got, again := reflect.New(reflect.TypeOf(v)), reflect.New(reflect.TypeOf(v))
		if err = errors.Join(err, Unmarshal(old, got.Interface())); err != nil ||
			!reflect.DeepEqual(got.Elem().Interface(), v) {
			t.Errorf("%x: %+v, %v", old, got.Elem(), err)
		}
		b, err := Marshal(v)
		if err = errors.Join(err, oldUnmarshal(b, again.Interface())); err != nil ||
			!reflect.DeepEqual(again.Elem().Interface(), v) {
			t.Errorf("%x, read by an earlier version: %+v, %v", b, again.Elem(), err)
		}
	}
	// Earlier versions stored a struct with a JSON form without its private fields, even if it had
	// no others.
	var g Guarded
	if err := Unmarshal([]byte("\x82\xa1N\x05\xa5Names\xc0"), &g); err != nil || g.N != 5 {
		t.Error(g, err)
	}
	if c := (Cents{3}); Unmarshal([]byte{0x80}, &c) != nil || c.n != 0 {
		t.Error(c)
	}
	// The classes Map and Queue could get a nil Raw without bytes.
	v := any(5)
	if err := Unmarshal(Raw(nil), &v); err != nil || v != nil {
		t.Error(v, err)
	}
}

// A caller in Go may also send the JSON form, if it does not know the type.
func TestJSONFormFromGo(t *testing.T) {
	for _, c := range []struct{ sent, want any }{
		{map[string]any{"n": 1, "extra": "x"}, Guarded{N: 1, extra: "x"}}, {int64(5), Cents{5}},
		{"3/4", Ratio{3, 4}}, {map[string]int{"A": 3, "B": 4}, Ratio{3, 4}},
	} {
		b, err := Marshal(c.sent)
		got := reflect.New(reflect.TypeOf(c.want))
		if err = errors.Join(err, Unmarshal(b, got.Interface())); err != nil ||
			!reflect.DeepEqual(got.Elem().Interface(), c.want) {
			t.Errorf("%v: %+v, %v", c.sent, got.Elem(), err)
		}
	}
}

// A type's own encoder may change settings of the library's encoder. Later values must not be
// affected.
func TestEncodersDoNotLeak(t *testing.T) {
	v := square{1}
	before, _ := Marshal(v)
	e := msgpack.GetEncoder()
	e.UseInternedStrings(true)
	e.UseArrayEncodedStructs(true)
	msgpack.PutEncoder(e)
	b, err := Marshal([]any{Packed{1, 2}, v, Packed{1, 2}})
	if err != nil || !strings.HasSuffix(string(b), string(before)+"\x92\x01\x02") {
		t.Errorf("%x, %v", b, err)
	}
}

// An offset before a time applies to that time only, even if the field is unknown or a Raw.
func TestOffsetsStay(t *testing.T) {
	at := time.Date(2026, 3, 2, 0, 30, 0, 0, time.FixedZone("", 3600))
	b, err := Marshal(struct{ A, B, C time.Time }{at, at, at.UTC()})
	var got struct {
		B Raw
		C time.Time
	}
	var back time.Time
	if err := errors.Join(err, Unmarshal(b, &got), Unmarshal(got.B, &back)); err != nil ||
		offsetOf(got.C) != 0 || offsetOf(back) != 3600 || !back.Equal(at) {
		t.Errorf("%v, %v, %v", got.C, back, err)
	}
}

// The bytes of this address are the text of another one.
func TestKeysOfBytes(t *testing.T) {
	v := map[netip.Addr]int{netip.MustParseAddr("58.58.49.97"): 1}
	b, err := Marshal(v)
	var got map[netip.Addr]int
	if err = errors.Join(err, Unmarshal(b, &got)); err != nil || !reflect.DeepEqual(got, v) {
		t.Error(got, err)
	}
}
