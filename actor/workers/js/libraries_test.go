package js_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestWhatProjectsTryIsRefusedByName(t *testing.T) {
	w := jstest.New(t, `import { DurableObject, RpcStub,
		WorkerEntrypoint } from "cloudflare:workers"
		import { createSecretKey } from "node:crypto"
		class Back extends WorkerEntrypoint {}
		export { Back }
		export class Test extends DurableObject {
			facet() { this.ctx.facets.clone("a", "b") }
			object() { this.ctx.storage.kv.put("k", { in: this.env.Test.getByName("b") }) }
			service() { return this.ctx.storage.put("k", this.ctx.exports.Back({})) }
			loopback() { return this.ctx.storage.put("k", this.ctx.exports.Back) }
			stub() { this.ctx.storage.kv.put("k", new RpcStub({})) }
			pem() { createSecretKey("\n-----BEGIN PUBLIC KEY-----") }
		}`)
	const stored = "Storing or cloning a stub"
	for method, want := range map[string]string{"facet": "ctx.facets.clone", "object": stored,
		"service": stored, "loopback": stored, "stub": stored, "pem": "A PEM key as a secret"} {
		got := w.Call("Test/a", method, nil)
		if !strings.Contains(got, want+" is not supported by Ringfence") {
			t.Errorf("%s: got %s, want %s", method, got, want)
		}
	}
	if got := w.Call("Test/a", "facet", nil); !strings.Contains(got, "copy the data") {
		t.Errorf("the refusal of clone has no remedy: %s", got)
	}
}

func TestAMissingBindingIsUndefined(t *testing.T) {
	const code = `import { DurableObject, cache } from "cloudflare:workers"
		export class Test extends DurableObject {
			run() { return [typeof this.env.EMAIL, "NEW" in this.env, typeof cache.purge].join() }
		}`
	p := jstest.NewProgram(code)
	p.Missing = map[string]string{"EMAIL": "send_email"}
	p.Local = []binding.Binding{{Name: "NEW", Kind: "of_a_later_release"}}

	const want = `"undefined,false,undefined"`
	if got := jstest.NewWith(t, js.Config{}, p).Call("Test/a", "run", nil); got != want {
		t.Errorf("got %s, want %s", got, want)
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
