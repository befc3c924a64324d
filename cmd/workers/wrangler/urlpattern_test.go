package wrangler

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestURLPatternComesFromTheProject(t *testing.T) {
	slowtest.Only(t)
	const dir = "node_modules/urlpattern-polyfill/"
	enter(t, files{"src/index.ts": `export default {}
		throw new Error([typeof ran, new URLPattern().from, typeof ran].join())`})
	var cache Cache
	bundle := func(changed files) (*Project, *deploy.Upload) {
		write(t, changed)
		p, err := Read(Options{})
		same(t, err, nil)
		p.Cache = &cache
		u, err := p.Bundle()
		same(t, err, nil)
		return p, u
	}
	for _, changed := range []files{nil, {dir + "package.json": `{"version": "8.0.2"}`}} {
		p, u := bundle(changed)
		same(t, p.Warnings, []string(nil))
		_, err := tryLoad(t, u)
		says(t, err, "undefined,,undefined") // the runtime's
	}
	for range 2 { // the second bundle comes from the cache
		p, u := bundle(files{dir + "package.json": `{"version": "10.1.0"}`, dir + "urlpattern.js": `
			globalThis.ran = true; exports.URLPattern = class { from = "package" }`})
		same(t, p.Warnings, []string(nil))
		for _, u := range []*deploy.Upload{u, rebundle(t, u, nil)} {
			_, err := tryLoad(t, u)
			says(t, err, "undefined,package,boolean")
		}
	}
	write(t, files{"src/index.ts": "export default {}"})
	_, u := build(t, Options{})
	same(t, bundling.HasWord(u.Code, "URLPattern"), false)
}
