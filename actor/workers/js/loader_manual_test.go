package js_test

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestManualsExampleOfLoaders(t *testing.T) {
	page, err := os.ReadFile("../../../cmd/workers/loaders.md")
	if err != nil {
		t.Fatal(err)
	}
	_, code, _ := strings.Cut(string(page), "```js\n")
	code, _, _ = strings.Cut(code, "```")
	p := jstest.NewProgram(code)
	p.Local = []binding.Binding{{Kind: binding.Loader, Name: "LOADER"}}
	w := jstest.NewWith(t, js.Config{Unconfined: true}, p)

	app := func(greeting string) []byte {
		return []byte(`import { DurableObject } from "cloudflare:workers"
			export class App extends DurableObject { fetch() {
				const { kv } = this.ctx.storage
				kv.put("n", (kv.get("n") ?? 0) + 1)
				return new Response("` + greeting + ` " + kv.get("n"))
			} }`)
	}
	for _, c := range []struct {
		method string
		body   []byte
		want   string
	}{
		{"PUT", app("old"), "installed"},
		{"GET", nil, "old 1"},
		{"PUT", app("new"), "installed"},
		{"GET", nil, "new 2"},
	} {
		resp, err := w.Runtime.Fetch(t.Context(), p, &js.Request{Method: c.method,
			URL: "http://site/", Header: http.Header{}, Body: c.body})
		if err != nil {
			t.Fatal(err)
		}
		if string(resp.Body) != c.want {
			t.Errorf("%s: got %q, want %q", c.method, resp.Body, c.want)
		}
	}
}
