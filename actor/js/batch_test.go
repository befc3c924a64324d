package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/node/slowtest"
)

// These tests run beside an old member, where no event may outgrow a batch.

// Cloudflare has no limit for what one event writes, so a loop that awaits its writes must not meet
// that of a batch.
func TestAwaitedWritesOutgrowABatch(t *testing.T) {
	slowtest.Only(t)
	withPad(t, func(p pad) {
		kit.AddOldMember(p.Object)
		p.want(`for (let i = 0; i < 10100; i++) await storage.put("k" + i, i)`, `null`)
		p.Move()
		p.want(`const keys = [...(await storage.list()).keys()]
			for (const key of keys) await storage.delete(key)
			return [keys.length, (await storage.list()).size]`, `[10100,0]`)
		p.want(`const big = new Uint8Array(2e6)
			for (let i = 0; i < 5; i++) await storage.put({ ["a" + i]: big })
			for (let i = 0; i < 5; i++) await storage.transaction((txn) => txn.put("b" + i, big))
			await ctx.blockConcurrencyWhile(async () => {
				for (let i = 0; i < 5; i++) await storage.put("c" + i, big)
			})
			return (await storage.list()).size`, `15`)
	})
}

// To wait for room is still a storage operation: nothing else runs meanwhile, and sections keep
// their order.
func TestNothingOvertakesAWriteThatWaits(t *testing.T) {
	withPad(t, func(p pad) {
		kit.AddOldMember(p.Object)
		p.want(`const big = new Uint8Array(1.5e6)
			storage.sync().then(() => this.note("other"))
			await ctx.blockConcurrencyWhile(() => {}).then(() => {}, () => {})
			const puts = [0, 1, 2, 3].map((i) => storage.put("k" + i, big))
			const first = ctx.blockConcurrencyWhile(async () => { await puts[3]; this.note("first") })
			await Promise.all(puts)
			this.note("put")
			await Promise.all([first, ctx.blockConcurrencyWhile(() => this.note("second"))])
			return this.notes`, `["other","put","first","second"]`)
	})
}

func TestWritesThatMustBeAtomicAreNotSplit(t *testing.T) {
	slowtest.Only(t)
	withPad(t, func(p pad) {
		kit.AddOldMember(p.Object)
		const advice = "error await storage.sync()"
		p.want(`await storage.transaction(async (txn) => {
			for (let i = 0; i < 5; i++) await txn.put("k" + i, new Uint8Array(2e6)) })`, advice)
		p.want(`for (let i = 0; i < 4; i++) storage.put("k" + i, new Uint8Array(2e6)); ctx.abort("no")`,
			"error no")
		p.want(`return (await storage.list()).size`, `0`)
		p.want(`for (let i = 0; i < 5; i++) storage.kv.put("k" + i, new Uint8Array(2e6))`, advice)
	})
}
