package wrangler

import "testing"

func TestServiceWorkersHaveTheHandlersOfTheirListeners(t *testing.T) {
	enter(t, files{"wrangler.json": `{"name": "app", "main": "index.js",
		"compatibility_date": "2021-11-03", "vars": {"EVENT": "scheduled"}}`,
		"index.js": `class Event {}
			for (type of ["fetch", EVENT]) addEventListener(type, () => new Event())`})
	_, u := build(t, Options{})
	same(t, load(t, u).Handlers, []string{"fetch", "scheduled"})

	edited := rebundle(t, u, map[string][]byte{
		"index.js": []byte(`first = second = "queue"; addEventListener(second, () => {})`)})
	same(t, load(t, edited).Handlers, []string{"queue"})
}

func TestUploadedServiceWorkersHaveTheirBlobs(t *testing.T) {
	f := makeForm(t, `"body_part": "index.js", "bindings": [
		{"type": "text_blob", "name": "__a_html", "part": "__a_html"},
		{"type": "data_blob", "name": "DATA", "part": "DATA"}]`,
		`if (DATA.byteLength === 3) addEventListener(__a_html, () => {})`)
	f.Modules["__a_html"] = Module{"text/plain", []byte("queue")}
	f.Modules["DATA"] = Module{"application/octet-stream", []byte("abc")}

	p, u := mustReadForm(t, f)
	same(t, len(p.Missing), 0)
	same(t, load(t, u).Handlers, []string{"queue"})
}
