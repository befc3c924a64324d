package wrangler

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func TestBindingsToOtherWorkers(t *testing.T) {
	enter(t, files{"src/index.ts": "export default {}; export const Named = {}",
		"wrangler.jsonc": config(`"env": {"staging": {}}, "services": [
		{"binding": "SELF", "service": "app", "entrypoint": "default", "remote": true},
		{"binding": "PAY", "service": "b", "entrypoint": "Pay", "props": {"admin": false}},
		{"binding": "OLD", "service": "b", "environment": "staging"}],
		"durable_objects": {"bindings": [
			{"name": "FAR", "class_name": "F", "script_name": "b", "environment": "production"}
		]}`)})
	p, u := build(t, Options{})
	same(t, u.External, []binding.Binding{
		{Kind: binding.Object, Name: "FAR", Target: "b", Export: "F"},
		{Kind: binding.Service, Name: "SELF", Target: "app"},
		{Kind: binding.Service, Name: "PAY", Target: "b", Export: "Pay", Props: `{"admin":false}`}})
	same(t, p.Missing, []string{"the binding OLD (services)"})
	same(t, len(p.Warnings), 1)
	same(t, u.ExportNames, []string{"Named", "default"})

	edited, err := Rebundle(u, map[string][]byte{"src/index.ts": []byte("export default {}")})
	if err != nil {
		t.Fatal(err)
	}
	same(t, edited.ExportNames, []string{"default"})
	same(t, edited.External, u.External)

	p, err = Read(Options{Env: "staging"}) // it must not inherit the targets of production
	same(t, []any{len(p.upload.External), err}, []any{0, nil})
}

func TestProjectWithoutAnAddressPrefersPrivate(t *testing.T) {
	for keys, want := range map[string]bool{
		``:                                   false,
		`"workers_dev": true`:                false,
		`"workers_dev": false`:               true,
		`"workers_dev": false, "routes": []`: true,
		`"workers_dev": false, "routes": ["a.test/*"]`: false,
		`"workers_dev": false, "route": "a.test/*"`:    false,
	} {
		enter(t, files{"wrangler.jsonc": config(keys)})
		if p, err := Read(Options{}); err != nil || p.upload.PrefersPrivate != want {
			t.Errorf("%s: got %v, %v", keys, p.upload.PrefersPrivate, err)
		}
	}
}

func TestEnvironmentsInheritTheWishForNoAddress(t *testing.T) {
	enter(t, files{"wrangler.toml": `name = "back"
		main = "index.js"
		workers_dev = false
		[env.same]
		[env.open]
		workers_dev = true
		[env.routed]
		routes = [{ pattern = "a.test", custom_domain = true }]
		[env.quoted]
		workers_dev = "false"`})
	for env, want := range map[string]bool{"": true, "same": true, "open": false, "routed": false,
		"quoted": false} {
		p, err := Read(Options{Env: env})
		if err != nil {
			t.Fatal(err)
		}
		warns := strings.Contains(strings.Join(p.Warnings, " "), "may be public")
		if p.upload.PrefersPrivate != want || warns != (env == "quoted") {
			t.Errorf("%q: got %v, %q", env, p.upload.PrefersPrivate, p.Warnings)
		}
	}
}
