package wrangler

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func TestLoadersBelongToOneEnvironment(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"worker_loaders": [{"binding": "A"}, {"binding": "B"}],
		"env": {"own": {"worker_loaders": [{"binding": "C"}]}, "bare": {}}`)})
	for env, want := range map[string][]binding.Binding{
		"":     {{Kind: binding.Loader, Name: "A"}, {Kind: binding.Loader, Name: "B"}},
		"own":  {{Kind: binding.Loader, Name: "C"}},
		"bare": nil,
	} {
		p, u := build(t, Options{Env: env})
		same(t, u.Local, want)
		same(t, len(p.Missing), 0)
	}
}

func TestPreviewKeepsItsLoader(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"worker_loaders": [{"binding": "A"}]`)})
	p, err := ReadPreview(Options{}, Options{}, "pr")
	if err != nil {
		t.Fatal(err)
	}
	same(t, p.upload.Local, []binding.Binding{{Kind: binding.Loader, Name: "A"}})
}

func TestLoaderNeedsItsOwnName(t *testing.T) {
	for keys, want := range map[string]string{
		`"worker_loaders": [{"name": "A"}]`:                      `needs the key "binding"`,
		`"vars": {"A": 1}, "worker_loaders": [{"binding": "A"}]`: "the name A is also used",
	} {
		enter(t, files{"wrangler.jsonc": config(keys)})
		_, _, err := tryBuild(t, Options{})
		says(t, err, want)
	}
}
