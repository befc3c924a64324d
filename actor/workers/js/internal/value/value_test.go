package value

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// n returns a tree. Its integers become numbers of JavaScript.
func n(kind int, fields ...any) []any {
	tree := append([]any{kind}, fields...)
	for i, f := range tree {
		if v, ok := f.(int); ok {
			tree[i] = float64(v)
		}
	}
	return tree
}

// decode is Decode, and undoes the shortcut for plain data.
func decode(b []byte) (any, error) { return whole(Decode(b)) }

func whole(tree any, err error) (any, error) {
	kind, fields, ok := split(tree)
	if !ok {
		return tree, err
	}
	nodes := node(kind, len(fields))
	for _, f := range fields {
		f, _ = whole(f, nil)
		nodes = append(nodes, f)
	}
	return nodes, err
}

// sameTree compares as text, so that NaN is NaN, and 0 is not -0.
func sameTree(t *testing.T, got, want any) {
	t.Helper()
	if g, w := fmt.Sprintf("%#v", got), fmt.Sprintf("%#v", want); g != w {
		t.Errorf("\n got %.500s\nwant %.500s", g, w)
	}
}

// samples are stored data. Never change one.
var samples = []struct {
	bytes string
	tree  any
	json  string // empty: it has none
}{
	{"c0", nil, "null"},
	{"c3", true, "true"},
	{"d0df", -33.0, "-33"},
	{"cf001fffffffffffff", float64(maxSafe), "9007199254740991"},
	{"cb4340000000000000", float64(maxSafe + 1), "9007199254740992"},
	{"cb3ff8000000000000", 1.5, "1.5"},
	{"cb8000000000000000", math.Copysign(0, -1), "0"},
	{"cb7ff8000000000001", math.NaN(), "null"},
	{"a5c3bc220a01", "ü\"\n\x01", `"ü\"\n\u0001"`},
	{"92 01 90", n(kindList, 1, n(kindList)), "[1,[]]"},
	{"82 a162 01 a161 c0", n(kindObject, "b", 1, "a", nil), `{"b":1,"a":null}`},
	{"c402 00ff", n(kindBytes, []byte{0, 255}), `"AP8="`},
	{"d7ff 003d0900 00000001", n(kindDate, 1001), `"1970-01-01T00:00:01.001Z"`},
	{"c70cff 3b8b87c0 ffffffffffffffff", n(kindDate, -1), `"1969-12-31T23:59:59.999Z"`},

	{"81 a161 c7024a 9104", n(kindObject, "a", n(kindUndefined)), "{}"},
	{"c7054a 9205 a22d37", n(kindBigInt, "-7"), "-7"},
	{"c7074a 9206 c403eda080", "\xed\xa0\x80", "\"\uFFFD\""},
	{"c70a4a 9308 00 91 c7034a 920900", n(kindShared, 0, n(kindList, n(kindReference, 0))), ""},
	{"c7064a 940a 03 a131 c2", n(kindSparse, 3, "1", false), ""},
	{"c7044a 930b 01 02", n(kindMap, 1, 2), "[[1,2]]"},
	{"82 a16e 01 a474616773 c7044a 920c a161", n(kindObject, "n", 1, "tags", n(kindSet, "a")),
		`{"n":1,"tags":["a"]}`},
	{"c7064a 930d a161 a167", n(kindRegExp, "a", "g"), `"/a/g"`},
	{"c7054a 920e c40107", n(kindBuffer, []byte{7}), `"Bw=="`},
	{"c7154a 950f a84461746156696577 00 01 c7054a920ec40107",
		n(kindView, "DataView", 0, 1, n(kindBuffer, []byte{7})), ""},
	{"c7034a 9210 01", n(kindBoxed, 1), "1"},
	{"c7024a 9111", n(kindInvalidDate), "null"},
	{"c7114a 9712 a54572726f72 a14e a16d a173 a178 01",
		n(kindError, "Error", "N", "m", "s", "x", 1), `{"name":"N","message":"m"}`},
	{"c7064a 9313 a161 a162", n(kindHeaders, "a", "b"), `{"a":"b"}`},
	{"c7074a 9314 c40107 a174", n(kindBlob, []byte{7}, "t"), `"Bw=="`},
	{"c7074a 9415 a174 a168 00", n(kindBody, "t", "h", 0.0), ""},
	{strings.Repeat("91", 90) + "c7044a 9207 9101", nested(91), strings.Repeat("[", 91) + "1" +
		strings.Repeat("]", 91)},
	{"c9000001054a 920e c50100" + strings.Repeat("00", 256), n(kindBuffer, make([]byte, 256)),
		`"` + strings.Repeat("A", 342) + `=="`},
}

func nested(depth int) (tree any) {
	tree = 1.0
	for range depth {
		tree = n(kindList, tree)
	}
	return tree
}

func unhex(s string) []byte {
	b, _ := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	return b
}

func TestSamples(t *testing.T) {
	for _, s := range samples {
		if got, err := Encode(s.tree); err != nil || !bytes.Equal(got, unhex(s.bytes)) {
			t.Errorf("got %x, %v; want %s", got, err, s.bytes)
		}
		tree, err := decode(unhex(s.bytes))
		sameTree(t, tree, s.tree)
		if err != nil {
			t.Errorf("%s: %v", s.bytes, err)
		}
		if got, _ := ToJSON(s.tree); string(got) != s.json {
			t.Errorf("got the JSON %s, want %s", got, s.json)
		}
		var raw actor.Raw
		b, err := actor.Marshal(actor.Raw(unhex(s.bytes)))
		if err != nil || actor.Unmarshal(b, &raw) != nil ||
			s.tree != nil && !bytes.Equal(raw, unhex(s.bytes)) {
			t.Errorf("an actor.Raw has changed %s to %x: %v", s.bytes, raw, err)
		}
	}
}

func TestValuesOfGo(t *testing.T) {
	at := time.UnixMilli(1500).In(time.FixedZone("", 3600))
	for _, c := range []struct{ value, tree any }{
		{float32(0.5), 0.5},
		{[]any{int64(math.MinInt64), uint64(maxSafe + 1)},
			n(kindList, n(kindBigInt, "-9223372036854775808"), n(kindBigInt, "9007199254740992"))},
		{map[int64]bool{-1: true, 1 << 60: false},
			n(kindObject, "1152921504606846976", false, "-1", true)},
		{map[bool]int{true: 1}, n(kindMap, true, 1)},
		{at, n(kindDate, 1500)},
		{at.In(time.FixedZone("", 3601)), n(kindDate, 1500)},
		{at.Format(time.RFC3339), "1970-01-01T01:00:01+01:00"},
		{struct{ A, B time.Time }{at, at.UTC()},
			n(kindObject, "A", n(kindDate, 1500), "B", n(kindDate, 1500))},
		{time.Unix(1<<50, 0).UTC(), n(kindInvalidDate)},
	} {
		b, err := actor.Marshal(c.value)
		if err != nil {
			t.Fatal(err)
		}
		tree, err := decode(b)
		sameTree(t, tree, c.tree)
		if err != nil {
			t.Error(err)
		}
	}
}

func TestGoReadsPlainFields(t *testing.T) {
	b, err := Encode(n(kindObject, "skipped", n(kindSet, 1), "kept", n(kindUndefined),
		"big", n(kindInteger, "18446744073709551615"), "at", n(kindDate, 1500), "f", 2,
		"data", n(kindBytes, []byte{1}), "byID", n(kindObject, "7", "a")))
	var got struct {
		Kept actor.Raw
		Big  uint64
		At   time.Time
		F    float64
		Data []byte
		ByID map[int]string
	}
	if err == nil {
		err = actor.Unmarshal(b, &got)
	}
	const want = "{[199 2 74 145 4] 18446744073709551615 " +
		"1970-01-01 00:00:01.5 +0000 UTC 2 [1] map[7:a]}"
	if err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v", got, err)
	}
}

// TestRowsCostFewAllocations allows a row its fields, itself as an any, and its two values.
func TestRowsCostFewAllocations(t *testing.T) {
	const count = 100
	var rows engine.Array
	for i := range count {
		rows = append(rows, engine.Object{"id", float64(i), "name", fmt.Sprint("row ", i)})
	}
	b, err := Encode(rows)
	if err != nil {
		t.Fatal(err)
	}

	var tree any
	if got := testing.AllocsPerRun(10, func() { tree, _ = Decode(b) }); got > 4*count+10 {
		t.Errorf("decoding takes %v allocations", got)
	}
	sameTree(t, tree, []any{kindReady, rows})
}

func TestNamesThatCollideStayApart(t *testing.T) {
	var fields []any
	for i := range 500 {
		fields = append(fields, fmt.Sprint("k", i), i)
	}
	want := n(kindObject, fields...)
	b, _ := Encode(want)
	got, _ := decode(b)
	sameTree(t, got, want)
}

func TestDepth(t *testing.T) {
	b, err := Encode(nested(maxDepth))
	if _, err2 := Decode(b); err != nil || err2 != nil ||
		actor.Unmarshal(b, new(actor.Raw)) != nil {
		t.Errorf("the deepest value fails: %v, %v", err, err2)
	}
	_, encoded := Encode(nested(2 * maxDepth))
	_, written := ToJSON(nested(2 * maxDepth))
	_, decoded := Decode(append(bytes.Repeat([]byte{0x91}, 2*maxDepth), 1))
	_, parsed := FromJSON(bytes.Repeat([]byte{'['}, 2*maxDepth))
	for i, err := range []error{encoded, written, decoded, parsed} {
		if err == nil || !strings.Contains(err.Error(), errDeep.Error()) {
			t.Errorf("%d: got %v", i, err)
		}
	}
}

func TestDamagedValues(t *testing.T) {
	for _, s := range []string{"c1", "0101", "92 01", "d40500", "c7004a", "c7014a90", "c7024a917f",
		"c7024a9105", "c7034a920501", "c7034a920b01", "c7034a910401", "c7034a9209ff",
		strings.Repeat("dc1000", 2000) + strings.Repeat("00", 4096)} {
		if tree, err := Decode(unhex(s)); err == nil {
			t.Errorf("%.40s gives %v", s, tree)
		}
	}
}

func TestFromJSON(t *testing.T) {
	tree, err := whole(FromJSON([]byte(` {"b": [1e999, "\u00fc", null], "a": {}}` + "\r\n")))
	sameTree(t, tree, n(kindObject, "b", n(kindList, math.Inf(1), "ü", nil), "a", n(kindObject)))
	if err != nil {
		t.Error(err)
	}
	for _, bad := range []string{" ", "[1", "[1,]", `{"a"}`, `{"a":}`, "{1:1}", "1 2", "]"} {
		if tree, err := FromJSON([]byte(bad)); err == nil {
			t.Errorf("%s gives %v", bad, tree)
		}
	}
}

// checkBytes: whatever can be read can be written, as msgpack that package actor takes.
func checkBytes(t *testing.T, b []byte) {
	if tree, err := FromJSON(b); err == nil && len(b) > 0 && !json.Valid(b) {
		t.Fatalf("%q is no JSON, but gives %v", b, tree)
	}
	tree, err := decode(b)
	if err != nil {
		return
	}
	if text, err := ToJSON(tree); err == nil && !json.Valid(text) {
		t.Fatalf("%x gives the JSON %s", b, text)
	}
	again, err := Encode(tree)
	if err == errDeep { // Decode allows a little more
		return
	} else if err != nil || actor.Unmarshal(again, new(actor.Raw)) != nil {
		t.Fatalf("%x is written as %x: %v", b, again, err)
	}
	second, err := decode(again)
	sameTree(t, second, tree)
	if err != nil || t.Failed() {
		t.Fatalf("%x is written as %x: %v", b, again, err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, s := range samples {
		f.Add(unhex(s.bytes))
		f.Add([]byte(s.json))
	}
	f.Fuzz(checkBytes)
}

// TestSeededDamage gives the fuzz target changed samples, the same ones on each run.
func TestSeededDamage(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		s := samples[r.IntN(len(samples))]
		b := unhex(s.bytes)
		if r.IntN(4) == 0 {
			b = []byte(s.json + " ")
		}
		for range 1 + r.IntN(2) {
			other := unhex(samples[r.IntN(len(samples))].bytes)
			b[r.IntN(len(b))] = []byte{byte(r.Uint32()), byte(r.IntN(24)), b[r.IntN(len(b))],
				other[r.IntN(len(other))]}[r.IntN(4)]
		}
		checkBytes(t, b)
	}
}
