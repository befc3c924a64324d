package js_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/js"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/jstest"
	"github.com/ringfence/ringfence/actor/stores/kv"
)

func TestStoreCallsObeyTheGatesOfTheirObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		export class Room extends DurableObject {
		  get() { return this.ctx.blockConcurrencyWhile(() => this.env.KV.get("k")) }
		  put(text) {
		    this.ctx.storage.kv.put("k", text)
		    return this.env.KV.put("k", text)
		  }
		  transact() { return this.ctx.storage.transaction(() => this.env.KV.put("k", "within")) }
		}`)
		p.External = []binding.Binding{{Kind: binding.KV, Name: "KV", Target: "notes"}}
		w := jstest.NewWith(t, js.Config{}, p, kv.NewClass(nil))
		w.Call("Room/a", "put", "kept")
		if got := w.Call("Room/a", "transact", nil); !strings.Contains(got, "transaction") {
			t.Errorf("within a transaction: got %s", got)
		}
		w.FailCommit()
		w.Call("Room/a", "put", "lost")
		synctest.Wait()
		if got := w.Call("Room/a", "get", nil); got != `"kept"` {
			t.Errorf("after the object has lost its write, the store has %s", got)
		}
	})
}
