package web

import (
	"bytes"
	"context"
	"encoding/json"
	"math/big"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
)

// Odd has what Go types can do to a schema.
type Odd struct {
	Name     string
	Children []*Odd          `json:"children,omitempty"`
	Counts   map[string]int  `json:"counts"`
	At       time.Time       `json:"at"`
	For      time.Duration   `json:"for"`
	Bytes    []byte          `json:"bytes"`
	Big      big.Int         `json:"big"`
	ID       int64           `json:"id,string"`
	Any      any             `json:"any"`
	Raw      json.RawMessage `json:"raw"`
	IP       net.IP          `json:"ip"`
	URL      url.URL         `json:"url"`
	Own      own             `json:"own"`
	Line     Line            `json:"line"`
	Inner    struct{ X, Y int }
	Skipped  int `json:"-"`
}

// own writes its JSON itself, which no schema can know.
type own struct{ v int }

func (o own) MarshalJSON() ([]byte, error) { return json.Marshal([]int{o.v}) }
func (o *own) UnmarshalJSON(b []byte) error {
	var all []int
	err := json.Unmarshal(b, &all)
	return err
}

type Odder struct{}

func newOdder(context.Context, *actor.State) (*Odder, error) { return &Odder{}, nil }

func (*Odder) Zero(_ context.Context, o Odd) (Odd, error)            { return o, nil }
func (*Odder) Pointer(_ context.Context, o *Odd) (*Odd, error)       { return o, nil }
func (*Odder) List(_ context.Context, n []int) ([]Odd, error)        { return nil, nil }
func (*Odder) Any(_ context.Context, v any) (map[string]Line, error) { return nil, nil }
func (*Odder) Other(context.Context) (struct{ Line actor.ID }, error) {
	return struct{ Line actor.ID }{}, nil
}
func (*Odder) Addr(context.Context) (net.Addr, error) { return nil, nil }

// Two types of one name, as two packages have them.
func lineOfAnother() actor.Class {
	type Line struct{ Length int }
	return actor.Define("Ruler", func(context.Context, *actor.State) (*ruler[Line],
		error) {
		return &ruler[Line]{}, nil
	})
}

type ruler[T any] struct{}

func (*ruler[T]) Draw(_ context.Context, l T) (T, error) { return l, nil }

func documented(t *testing.T) (text []byte, doc map[string]any) {
	t.Helper()
	text, err := describe(append(classes(), actor.Define("Odder", newOdder), lineOfAnother()),
		addLogin)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	return text, doc
}

// The document is what the specification's own schema asks for.
func TestOpenAPI(t *testing.T) {
	text, doc := documented(t)
	official, err := os.ReadFile("testdata/openapi-3.1.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	var s jsonschema.Schema
	if err := json.Unmarshal(official, &s); err != nil {
		t.Fatal(err)
	}
	r, err := s.Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Validate(doc); err != nil {
		t.Errorf("%v\n%s", err, text)
	}
	delete(doc, "info")
	if r.Validate(doc) == nil {
		t.Error("the schema allows everything")
	}
	paths := doc["paths"].(map[string]any)
	for _, p := range []string{"/v1/objects/Desk/{key}/Add", "/v1/objects/Small/{key}/Rest",
		"/v1/objects/Odder/{key}/Zero"} {
		if paths[p] == nil {
			t.Errorf("%s is missing", p)
		}
	}
}

// What encoding/json makes of values is as the schemas say, also of values that are empty.
func TestSchemas(t *testing.T) {
	text, doc := documented(t)
	schemas := doc["components"].(map[string]any)["schemas"].(map[string]any)
	for name, values := range map[string][]any{
		"Odd": {&Odd{Any: 5, Raw: json.RawMessage(`[1]`)},
			&Odd{Name: "a", Children: []*Odd{{Raw: json.RawMessage(`{}`)}}, Bytes: []byte("x"),
				Big: *big.NewInt(1), Raw: json.RawMessage(`1`), IP: net.ParseIP("::1")}},
		"Line":    {Line{}, Line{Tags: []string{"a"}}, map[string]any{"text": "a", "more": 1}},
		"Problem": {problem{Outcome: "ran"}},
	} {
		if schemas[name] == nil {
			t.Errorf("there is no schema %s", name)
			continue
		}
		b, err := json.Marshal(map[string]any{"$ref": schemasPath + name, "$defs": schemas})
		if err != nil {
			t.Fatal(err)
		}
		var s jsonschema.Schema
		if err := json.Unmarshal(bytes.ReplaceAll(b, []byte(schemasPath), []byte("#/$defs/")),
			&s); err != nil {
			t.Fatal(err)
		}
		r, err := s.Resolve(nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range values {
			var seen any
			b, err := json.Marshal(v)
			if err == nil {
				err = json.Unmarshal(b, &seen)
			}
			if err == nil {
				err = r.Validate(seen)
			}
			if err != nil {
				t.Errorf("%s: %v\n%s", name, err, b)
			}
		}
	}
	if t.Failed() {
		t.Logf("%s", text)
	}
}

func TestOpenAPIRoute(t *testing.T) {
	port := newPort(t, nil)
	a := send(t, "GET", port.URL+"/v1/openapi.json", "")
	if a.status != 200 || a.header.Get("Content-Type") != "application/json" ||
		!json.Valid([]byte(a.body)) {
		t.Fatalf("%d %v", a.status, a.header)
	}
	if again := send(t, "GET", port.URL+"/v1/openapi.json", "",
		"If-None-Match: "+a.header.Get("ETag")); again.status != 304 {
		t.Errorf("unchanged: %d", again.status)
	}
	if a := send(t, "POST", port.URL+"/v1/openapi.json", ""); a.status != 405 ||
		!slices.Contains(a.header["Allow"], "GET, HEAD") {
		t.Errorf("POST: %d %v", a.status, a.header)
	}
}

func TestOpenAPIOfSomeClasses(t *testing.T) {
	url := newPort(t, nil).URL + "/v1/openapi.json"
	if a := send(t, "GET", url+"?class=Small", ""); !strings.Contains(a.body, "Small.Add") ||
		strings.Contains(a.body, "Desk") {
		t.Errorf("%d %.500s", a.status, a.body)
	}
	if a := send(t, "GET", url+"?class=Small&class=Typo", ""); a.status != 404 {
		t.Errorf("a class that does not exist: %d", a.status)
	}
}

func TestOpenAPIOffersTokenIfThereIsALogin(t *testing.T) {
	for _, login := range []func(*http.Request) (actor.Principal, error){nil,
		func(*http.Request) (actor.Principal, error) { return actor.Principal{}, nil }} {
		f, err := (&Config{Authenticate: login}).openAPIFile(classes())
		if err != nil || bytes.Contains(f.body, []byte(`"securitySchemes"`)) != (login != nil) {
			t.Errorf("with a login: %v; %v, %.500s", login != nil, err, f.body)
		}
	}
}

func TestOpenAPIOfAFlow(t *testing.T) {
	text, err := describe([]actor.Class{flow.Define("Order", 1,
		func(*flow.Flow, struct{ Umbrellas int }) error { return nil })}, addLogin)
	if err != nil {
		t.Fatal(err)
	}
	for word, want := range map[string]bool{"{key}/Start": true, "{key}/Status": true,
		"{key}/Signal": true, "{key}/Cancel": true, "Umbrellas": true, `"Step"`: true,
		"{key}/TryStart": true, "{key}/TrySignal": true, "Wake": false, "Replied": false} {
		if strings.Contains(string(text), word) != want {
			t.Errorf("%s is there: %v\n%s", word, !want, text)
		}
	}
}
