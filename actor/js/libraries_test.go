package js_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/js"
	"github.com/ringfence/ringfence/actor/js/jstest"
)

func TestWhatProjectsTryIsRefusedByName(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		import { createSecretKey } from "node:crypto"
		export class Test extends DurableObject {
			one() { return { a: { b: 1 } } }
			get result() { return this.env.Test.getByName("b").one() }
			call() { return this.result.a.f() }
			async read() { return await this.result.a.b }
			pem() { createSecretKey("\n-----BEGIN PUBLIC KEY-----") }
		}`)
	for method, want := range map[string]string{"call": "(pipelining)", "read": "(pipelining)",
		"pem": "A PEM key as a secret"} {
		got := w.Call("Test/a", method, nil)
		if !strings.Contains(got, want+" is not supported by Ringfence") {
			t.Errorf("%s: got %s, want %s", method, got, want)
		}
	}
}

func TestARouterThatIsAProxyHandlesOnlyFetch(t *testing.T) {
	rt := js.New(js.Config{})
	defer rt.Close()
	got, err := rt.Load(t.Context(), jstest.NewProgram(
		`export default { __proto__: new Proxy({}, { get: () => () => {} }), fetch() {} }`))
	if err != nil || !slices.Equal(got.Handlers, []string{"fetch"}) {
		t.Errorf("got %v, %v", got, err)
	}
}
