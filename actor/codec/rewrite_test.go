package codec

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"
)

// rewrite reads stored as a T, and returns what replaces it after change.
func rewrite[T any](t *testing.T, stored any, change func(*T)) ([]byte, error) {
	t.Helper()
	old, err := Marshal(stored)
	if err != nil {
		t.Fatal(err)
	}
	var v T
	partial, err := UnmarshalPartial(old, &v)
	if err != nil {
		t.Fatal(err)
	}

	change(&v)
	next, err := Marshal(&v)
	if err != nil {
		t.Fatal(err)
	}
	return Rewrite(old, next, &v, partial)
}

// checkRewrite is rewrite for values in JSON. want is a text, or an error.
func checkRewrite[T any](t *testing.T, name, stored string, change func(*T), want any) {
	t.Helper()
	var v, got, wanted any
	if err := json.Unmarshal([]byte(stored), &v); err != nil {
		t.Fatal(name, err)
	}
	b, err := rewrite(t, v, change)
	if refusal, ok := want.(error); ok {
		if !errors.Is(err, refusal) {
			t.Errorf("%s: got %v, want %v", name, err, refusal)
		}
		return
	}

	err = errors.Join(err, Unmarshal(b, &got), json.Unmarshal([]byte(want.(string)), &wanted))
	gotText, _ := json.Marshal(got)
	wantText, _ := json.Marshal(wanted)
	if err != nil || string(gotText) != string(wantText) {
		t.Errorf("%s: got %s (%v), want %s", name, gotText, err, wantText)
	}
}

func TestRewriteKeepsUnreadFieldsWithTheirStruct(t *testing.T) {
	type part struct{ N int }
	type Base struct{ B int }
	type whole struct {
		Base
		A     int          `json:",omitempty" msgpack:",omitempty,alias:Former"`
		Part  part         `json:",omitempty"`
		Ptr   *part        `json:",omitempty"`
		Parts map[int]part `json:",omitempty"`
	}
	check := func(name, stored string, change func(*whole), want any) {
		t.Helper()
		checkRewrite(t, name, stored, change, want)
	}

	check("top", `{"A":1,"B":2,"X":[3]}`, func(w *whole) { w.A++ }, `{"A":2,"B":2,"X":[3]}`)
	check("a cleared field stays cleared", `{"a":1,"X":3}`, func(w *whole) { w.A = 0 },
		`{"B":0,"X":3}`)
	check("an alias is read", `{"Former":1,"X":3}`, func(w *whole) { w.A++ }, `{"A":2,"B":0,"X":3}`)
	check("nested", `{"part":{"N":1,"X":3},"Ptr":{"N":1,"X":4}}`, func(w *whole) { w.Ptr.N++ },
		`{"B":0,"Part":{"N":1,"X":3},"Ptr":{"N":2,"X":4}}`)
	check("omitted as empty", `{"Part":{"N":1,"X":3}}`, func(w *whole) { w.Part.N = 0 },
		`{"B":0,"Part":{"X":3}}`)
	check("removed", `{"Ptr":{"N":1,"X":3}}`, func(w *whole) { w.Ptr = nil }, `{"B":0}`)
	check("map", `{"Parts":{"1":{"N":1,"X":3},"2":{"N":2,"X":4}}}`, func(w *whole) {
		w.Parts = map[int]part{2: {5}, 3: {6}}
	}, `{"B":0,"Parts":{"2":{"N":5,"X":4},"3":{"N":6}}}`)
	check("another key", `{"Parts":{"1":{"N":1,"X":3}}}`,
		func(w *whole) { w.Parts = map[int]part{2: w.Parts[1]} }, errMoved)
	check("embedded as a field", `{"Base":{"B":1,"X":3}}`, func(*whole) {}, errForm)
}

func TestRewriteNeverGivesAFieldToAnotherElement(t *testing.T) {
	type line struct {
		N    int
		Name string
	}
	const a, b, c = `{"Name":"a","N":1,"X":7}`, `{"Name":"b","N":2,"X":8}`, `{"Name":"c","N":3}`
	const twin, edited = `{"Name":"a","N":1,"X":9}`, `{"Name":"b","N":5,"X":8}`
	list := func(items ...string) string {
		var all []json.RawMessage
		for _, item := range items {
			all = append(all, []byte(item))
		}
		text, _ := json.Marshal(all)
		return string(text)
	}
	for name, tc := range map[string]struct {
		stored string
		now    []line
		want   any
	}{
		"reordered":        {list(a, b), []line{{2, "b"}, {1, "a"}}, list(b, a)},
		"prepended":        {list(a, b), []line{{3, "c"}, {1, "a"}, {2, "b"}}, list(c, a, b)},
		"removed":          {list(a, b), []line{{2, "b"}}, list(b)},
		"emptied":          {list(a, b), nil, `null`},
		"a window":         {list(a, b), []line{{2, "b"}, {3, "c"}}, list(b, c)},
		"edited":           {list(a, b), []line{{1, "a"}, {5, "b"}, {3, "c"}}, list(a, edited, c)},
		"edit, removal":    {list(a, b), []line{{5, "b"}}, list(edited)},
		"twins stay":       {list(a, twin), []line{{1, "a"}, {1, "a"}}, list(a, twin)},
		"one twin goes":    {list(a, twin), []line{{1, "a"}}, errWhich},
		"edited and moved": {list(a, b), []line{{5, "b"}, {1, "a"}}, errWhich},
		"renamed or new":   {list(a, b), []line{{1, "a"}, {2, "c"}}, errWhich},
		"nothing to lose":  {`[{"Name":"a","N":1,"X":0}]`, []line{{3, "c"}}, list(c)},
	} {
		checkRewrite(t, name, tc.stored, func(l *[]line) { *l = tc.now }, tc.want)
	}

	type job struct{ ID, N int }
	type jobs struct{ Open, Done []*job }
	const stored = `{"Open":[{"ID":0,"N":1,"X":7},{"ID":1,"N":2,"X":8}],"Done":null}`
	checkRewrite(t, "by ID", stored, func(j *jobs) { j.Open = []*job{{2, 1}, {1, 5}, {0, 2}} },
		`{"Open":[{"ID":2,"N":1},{"ID":1,"N":5,"X":8},{"ID":0,"N":2,"X":7}],"Done":null}`)
	checkRewrite(t, "another list", stored, func(j *jobs) {
		j.Open, j.Done = j.Open[:1], []*job{{1, 9}}
	}, `{"Open":[{"ID":0,"N":1,"X":7}],"Done":[{"ID":1,"N":9,"X":8}]}`)

	type item struct {
		Name     string
		N, Cents int
	}
	const items = `[{"Name":"a","N":1,"Cents":10,"X":7},{"Name":"a","N":2,"Cents":20,"X":8}]`
	checkRewrite(t, "a number is no label", items, func(l *[]item) { (*l)[0].N++; (*l)[1].N++ },
		`[{"Name":"a","N":2,"Cents":10,"X":7},{"Name":"a","N":3,"Cents":20,"X":8}]`)
	checkRewrite(t, "counted up, or a window", `[{"N":1,"X":7},{"N":2,"X":8}]`,
		func(l *[]struct{ N int }) { (*l)[0].N++; (*l)[1].N++ }, errWhich)
	checkRewrite(t, "an equal number", items, func(l *[]item) { (*l)[1] = item{"b", 2, 5} }, errWhich)
}

func TestRewriteNeverGivesAFieldToTheNextInItsPlace(t *testing.T) {
	type card struct {
		ID   int `json:",omitempty"`
		Name string
	}
	type wallet struct {
		Now, Before *card  `json:",omitempty"`
		All         []card `json:",omitempty"`
	}
	check := func(name, stored string, change func(*wallet), want any) {
		t.Helper()
		checkRewrite(t, name, stored, change, want)
	}

	const one, two = `{"ID":1,"Name":"a","X":7}`, `{"ID":2,"Name":"b","X":8}`
	check("replaced", `{"Now":`+one+`}`, func(w *wallet) { w.Now = &card{3, "a"} },
		`{"Now":{"ID":3,"Name":"a"}}`)
	check("filed", `{"Now":`+one+`}`, func(w *wallet) { w.All, w.Now = []card{*w.Now}, &card{3, "c"} },
		`{"Now":{"ID":3,"Name":"c"},"All":[`+one+`]}`)
	check("swapped", `{"Now":`+one+`,"Before":`+two+`}`,
		func(w *wallet) { w.Now, w.Before = w.Before, w.Now }, `{"Now":`+two+`,"Before":`+one+`}`)
	check("given an ID", `{"Now":{"Name":"a","X":7}}`, func(w *wallet) { w.Now.ID = 1 },
		`{"Now":`+one+`}`)

	const plain = `{"Now":{"Name":"a","X":7}}`
	check("renamed", plain, func(w *wallet) { w.Now.Name = "b" }, `{"Now":{"Name":"b","X":7}}`)
	check("moved without an ID", plain, func(w *wallet) { w.Before, w.Now = w.Now, &card{Name: "b"} },
		errMoved)
	check("swapped without IDs", `{"Now":{"Name":"a","X":7},"Before":{"Name":"b","X":8}}`,
		func(w *wallet) { w.Now, w.Before = w.Before, w.Now }, errMoved)
	checkRewrite(t, "another record under the key", one, func(c *card) { *c = card{2, "b"} },
		`{"ID":2,"Name":"b"}`)
}

func TestRewriteKeepsTheOffsetsOfTimes(t *testing.T) {
	type older struct{ A time.Time }
	type newer struct {
		A, B time.Time
		C    any
	}
	at := time.Unix(5, 0).In(time.FixedZone("", 7200))
	b, err := rewrite(t, newer{at, at, at}, func(*older) {})

	var got newer
	if err := errors.Join(err, Unmarshal(b, &got)); err != nil {
		t.Fatal(err)
	}
	for _, x := range []time.Time{got.A, got.B, got.C.(time.Time)} {
		if !x.Equal(at) || offsetOf(x) != 7200 {
			t.Errorf("got %v, want %v", x, at)
		}
	}
}

func TestRewriteLeavesNoReferenceOfJavaScriptDangling(t *testing.T) {
	type older struct {
		A Raw
		N int
	}
	first := Raw{0xd6, scriptExt, 0x93, firstOccurrence, 0, 0x80}
	later := Raw{0xc7, 3, scriptExt, 0x92, laterOccurrence, 0}
	stored := map[string]any{"A": first, "B": later}

	if _, err := rewrite(t, stored, func(o *older) { o.N++ }); err != nil {
		t.Error(err)
	}
	if _, err := rewrite(t, stored, func(o *older) { o.A = nil }); !errors.Is(err, errShared) {
		t.Errorf("got %v", err)
	}
}

func TestRewriteKeepsUnknownFieldsOfAMessage(t *testing.T) {
	unknown := []byte{0xf8, 0x07, 1} // field 127
	stored := makeMetric()
	stored.ProtoReflect().SetUnknown(unknown)
	b, err := rewrite(t, stored, func(m *metrics.Metric) { m.Data = nil })

	got, want := new(metrics.Metric), &metrics.Metric{Name: "a"}
	want.ProtoReflect().SetUnknown(unknown)
	if err := errors.Join(err, Unmarshal(b, got)); err != nil || !proto.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

// Whatever is stored, the type that has read it reads its own change back.
func FuzzRewrite(f *testing.F) {
	type item struct {
		ID   string `json:",omitempty"`
		N    int
		Next *item
	}
	type value struct {
		N     int `json:",omitempty"`
		List  []item
		Items map[int]item
	}
	one := map[string]any{"N": 1, "X": 2, "Next": map[string]any{"Y": "y"}}
	seed, _ := Marshal(map[string]any{"n": 1, "X": 1, "List": []any{one, nil},
		"Items": map[string]any{"1": one}})
	f.Add(seed)

	f.Fuzz(func(t *testing.T, stored []byte) {
		var v, got value
		partial, err := UnmarshalPartial(stored, &v)
		if err != nil {
			return
		}
		v.N = 0
		slices.Reverse(v.List)
		next, _ := Marshal(v)
		b, err := Rewrite(stored, next, v, partial)
		if err == nil && (Unmarshal(b, &got) != nil || !reflect.DeepEqual(got, v)) {
			t.Errorf("wrote %+v, read %+v", v, got)
		}
	})
}
