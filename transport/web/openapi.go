package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/transport/web/schema"
)

const schemasPath = "#/components/schemas/"

// describe makes the OpenAPI document of the classes.
func describe(classes []actor.Class, additions ...func(*huma.OpenAPI)) ([]byte, error) {
	s := schema.New(classes, schemasPath)
	problemType := s.Of(reflect.TypeFor[problem](), "Problem")
	var names []string
	var tags []*huma.Tag // viewers follow their order, so a program's own classes come first
	paths := map[string]*huma.PathItem{}
	for _, class := range classes {
		c := hosting.ClassOf(class)
		names, tags = append(names, c.Name()), append(tags, &huma.Tag{Name: c.Name()})
		for _, name := range c.Methods() {
			if c.Internal(name) {
				continue
			}
			m, _ := c.Method(name)
			paths[objectsPath+c.Name()+"/{key}/"+name] = &huma.PathItem{Post: operation(class, m, s)}
		}
	}
	doc := &huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info: &huma.Info{Title: "Objects", Version: buildVersion(), Description: fmt.Sprintf(
			"The classes of the program that serves this page: %s. Nodes that run another "+
				"program may have others, which are called in the same way. "+
				"A gateway describes your classes if it is your program's own: run its command "+
				"gateway.", strings.Join(names, ", "))},
		Tags:  tags,
		Paths: paths,
		Components: &huma.Components{
			Schemas:    s.Registry,
			Parameters: parameters,
			Responses: map[string]*huma.Response{"Problem": {
				Description: "The call failed.",
				Headers: map[string]*huma.Param{"Retry-After": {
					Description: "Seconds to wait before the next call. Statuses 429 and 503 have it.",
					Schema:      &huma.Schema{Type: "integer"},
				}},
				Content: map[string]*huma.MediaType{
					"application/problem+json": {Schema: problemType},
				},
			}},
		},
	}
	for _, add := range additions {
		add(doc)
	}
	return json.MarshalIndent(doc, "", " ")
}

// addLogin lets generated clients send a token. Authenticate may as well read a cookie or another
// header, so the token is optional.
func addLogin(doc *huma.OpenAPI) {
	doc.Components.SecuritySchemes = map[string]*huma.SecurityScheme{"bearer": {
		Type: "http", Scheme: "bearer",
		Description: "The program's Authenticate decides who may call. It may require this " +
			"token, or else a cookie or another header."}}
	doc.Security = []map[string][]string{{"bearer": {}}, {}}
}

func (c *Config) openAPIFile(classes []actor.Class) (*file, error) {
	var additions []func(*huma.OpenAPI)
	if c.Authenticate != nil {
		additions = append(additions, addLogin)
	}
	body, err := describe(classes, additions...)
	return newFile("application/json", body), err
}

var parameters = map[string]*huma.Param{
	"key": {Name: "key", In: "path", Required: true, Schema: &huma.Schema{Type: "string"},
		Description: "Names the object among those of its class. Any text of 1 to 1,024 bytes; " +
			"there is nothing to create."},
	"idempotencyKey": {Name: "Idempotency-Key", In: "header", Schema: &huma.Schema{Type: "string"},
		Description: "Names this call. However often it is sent with the same name and argument, " +
			"it takes effect once."},
	"timeout": {Name: "Ringfence-Timeout", In: "header",
		Schema:      &huma.Schema{Type: "string", Examples: []any{"250ms"}},
		Description: "How long the call may take; 30s without it."},
}

func operation(c actor.Class, m *hosting.Method, s *schema.Set) *huma.Operation {
	op := &huma.Operation{
		OperationID: c.Name() + "." + m.Name, // neither has a dot, so it is unique
		Summary:     m.Name + " of " + c.Name(),
		Tags:        []string{c.Name()},
		Responses:   map[string]*huma.Response{"default": {Ref: "#/components/responses/Problem"}},
	}
	for _, p := range []string{"key", "idempotencyKey", "timeout"} {
		op.Parameters = append(op.Parameters, &huma.Param{Ref: "#/components/parameters/" + p})
	}
	argument, result := s.OfMethod(c, m)
	if argument != nil {
		op.RequestBody = &huma.RequestBody{Required: m.Arg.Kind() != reflect.Interface,
			Content: jsonOf(argument)}
	}
	if result != nil {
		op.Responses["200"] = &huma.Response{Description: "What the method returns.",
			Content: jsonOf(result)}
	} else {
		op.Responses["204"] = &huma.Response{Description: "It is done."}
	}
	return op
}

func jsonOf(s *huma.Schema) map[string]*huma.MediaType {
	return map[string]*huma.MediaType{"application/json": {Schema: s}}
}

// buildVersion returns the version of the main module from the build info.
func buildVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "unknown"
}

// serveOpenAPI answers GET /v1/openapi.json. With ?class=A&class=B it describes only these.
func (h *handler) serveOpenAPI(w http.ResponseWriter, r *http.Request) {
	f, err := h.openAPI()
	if names := r.URL.Query()["class"]; names != nil {
		classes := slices.DeleteFunc(h.visibleClasses(),
			func(c actor.Class) bool { return !slices.Contains(names, c.Name()) })
		for _, name := range names {
			if !slices.ContainsFunc(classes, func(c actor.Class) bool { return c.Name() == name }) {
				writeError(w, refusal(actor.CodeUnknownClass, "no class %.100q is described", name))
				return
			}
		}
		f, err = h.openAPIFile(classes)
	}
	if err != nil {
		writeError(w, &actor.Error{Code: actor.CodeInternal, Outcome: actor.Ran,
			Message: "the classes cannot be described: " + err.Error()})
		return
	}
	f.ServeHTTP(w, r)
}
