package js_test

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestStubsFollowPathsThroughPlainObjects(t *testing.T) {
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`const o = stub.settings
			return Promise.all([o.closed, o.name.finally(() => {}), o.f(1), o.none.catch(() => 2),
				stub.echo.apply(null, [3]), stub.echo.bind(null, 4)()])`, `[true,"n","n1",2,3,4]`},
		{`await stub.settings.self.env`, `does not implement the method "self"`},
		{`await stub.ctx.id`, `does not implement the method "ctx"`},
		{`await stub.settings.closed()`, `"settings.closed" is not a function`},
	})
}

func TestBadArgumentsRejectAndLimitsThrow(t *testing.T) {
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`return Promise.all([s.put("k"), s.put("k", () => 1), this.ctx.blockConcurrencyWhile(1)]
			.map((p) => p.catch((e) => e.name)))`, `["TypeError","DataCloneError","TypeError"]`},
		{`s.put("k".repeat(3e5), 1); return "stored"`, "error: "},
	})
}

func TestIgnoredLocaleOptionsWarnOnce(t *testing.T) {
	if js.OnV8 {
		t.Skip("V8 has all of Intl")
	}
	w := jstest.New(t, scripted)
	runScripts(t, w, [][2]string{{`return ["en", "en-US", "en_US"].map((locale) =>
		new Date(0).toLocaleDateString(locale, { dayPeriod: "long", timeZone: "America/Lima" }))`,
		`["12/31/1969","12/31/1969","12/31/1969"]`}})
	for _, text := range []string{"the option dayPeriod", "invalid locale"} {
		if n := strings.Count(w.Log(), text); n != 1 {
			t.Errorf("%q was logged %d times", text, n)
		}
	}
}
