package js_test

import (
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// In a gradual rollout, the table gives out another version than the caller's.
func TestLoopbackStaysOnItsVersion(t *testing.T) {
	withSite(t, func(s site) {
		s.program = jstest.NewProgram(siteCode + `
			export const old = { who: (n, env, ctx) => ["old", n, ctx.props] }`)
		s.program.Version = "2"
		s.is(`return ctx.exports.old({ props: { a: 1 } }).who(1)`, `["old",1,{"a":1}]`)
	})
}

func TestLoopbacksEndAndNeedNoBinding(t *testing.T) {
	withSite(t, func(s site) {
		clear(s.program.Bindings)
		s.is(`return [env.Room, await ctx.exports.Room.getByName("a").note(1)]`, `[null,[1]]`)
		s.want(`return ctx.exports.default.fetch(request)`,
			"! Error: Subrequest depth limit exceeded...")
		s.is(`ctx.exports.default({ props: { f() {} } })`,
			"Error: Passing a function in props is not supported...")
		s.is(`ctx.exports.default({ props: [ctx.exports.Room.getByName("a")] })`,
			"Error: Passing a DurableObject in props is not supported...")
		s.is(`ctx.exports.default({ props: [new Response("a")] })`,
			"Error: Passing a Response in props is not supported...")
	})
}

func TestExportsUnderAnEarlyDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(siteCode)
		p.Compat = compat.Settings{Date: "2025-11-16"}
		w := jstest.NewWith(t, js.Config{}, p)
		site{t, w.Runtime, p, w}.is(`return typeof ctx.exports`, `"undefined"`)
	})
}
