package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"runtime/debug"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/web/schema"
)

const schemasPath = "#/components/schemas/"

// describe makes the OpenAPI document of the classes.
func describe(classes []actor.Class) ([]byte, error) {
	s := schema.New(classes, schemasPath)
	problemType := s.Of(reflect.TypeFor[problem](), "Problem")
	var names []string
	paths := map[string]*huma.PathItem{}
	for _, c := range classes {
		names = append(names, c.Name())
		for _, name := range c.Methods() {
			m, _ := c.Method(name)
			paths[objectsPath+c.Name()+"/{key}/"+name] = &huma.PathItem{Post: operation(c, m, s)}
		}
	}
	s.Finish()
	return json.MarshalIndent(&huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info: &huma.Info{Title: "Objects", Version: buildVersion(), Description: fmt.Sprintf(
			"The classes of the program that serves this page: %s. Nodes that run another "+
				"program may have others, which are called in the same way. "+
				"A gateway describes your classes if it is your program's own: run its command "+
				"gateway.", strings.Join(names, ", "))},
		Paths: paths,
		Components: &huma.Components{
			Schemas:    s.Registry,
			Parameters: parameters,
			Responses: map[string]*huma.Response{"Problem": {
				Description: "The call failed.",
				Content: map[string]*huma.MediaType{
					"application/problem+json": {Schema: problemType},
				},
			}},
		},
	}, "", " ")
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

func operation(c actor.Class, m *actor.Method, s *schema.Set) *huma.Operation {
	op := &huma.Operation{
		OperationID: c.Name() + "." + m.Name, // neither has a dot, so it is unique
		Summary:     m.Name + " of " + c.Name(),
		Tags:        []string{c.Name()},
		Responses:   map[string]*huma.Response{"default": {Ref: "#/components/responses/Problem"}},
	}
	for _, p := range []string{"key", "idempotencyKey", "timeout"} {
		op.Parameters = append(op.Parameters, &huma.Param{Ref: "#/components/parameters/" + p})
	}
	if m.Arg != nil {
		op.RequestBody = &huma.RequestBody{Required: m.Arg.Kind() != reflect.Interface,
			Content: jsonOf(s.Of(m.Arg, c.Name()+m.Name+"Argument"))}
	}
	if m.Result != nil {
		op.Responses["200"] = &huma.Response{Description: "What the method returns.",
			Content: jsonOf(s.Of(m.Result, c.Name()+m.Name+"Result"))}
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

// serveOpenAPI answers GET /v1/openapi.json.
func (h *handler) serveOpenAPI(w http.ResponseWriter, r *http.Request) {
	f, err := h.openAPI()
	if err != nil {
		writeError(w, &actor.Error{Code: actor.CodeInternal, Outcome: actor.Ran,
			Message: "the classes cannot be described: " + err.Error()})
		return
	}
	f.ServeHTTP(w, r)
}
