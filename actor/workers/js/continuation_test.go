package js_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// withNeighbours runs a test whose objects share one isolate. start runs a body on an object, and
// returns when that waits.
func withNeighbours(t *testing.T, test func(p pad, start func(key, body, want string))) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := pad{jstest.NewWith(t, js.Config{Isolates: 1}, jstest.NewProgram(scratchpad)), t}
		var calls sync.WaitGroup
		defer calls.Wait()
		test(p, func(key, body, want string) {
			calls.Go(func() {
				if got := p.Call("Pad/"+key, "run", body); got != want {
					t.Errorf("%s\n got %s\nwant %s", body, got, want)
				}
			})
			synctest.Wait()
		})
	})
}

func TestObjectsMayAwaitOnePromise(t *testing.T) {
	withNeighbours(t, func(_ pad, start func(key, body, want string)) {
		for i, body := range []string{
			`return use()`,
			`await use(); return env.Pad.getByName("other").add(1)`,
			`return ctx.blockConcurrencyWhile(use)`,
			`return storage.transaction(use)`,
			`return ctx.blockConcurrencyWhile(async () =>
				(await ctx.blockConcurrencyWhile(() => [use()]))[0])`,
			`return (await ctx.blockConcurrencyWhile(() => [use()]))[0]`,
			// A continuation from outside a critical section waits for its end.
			`use(); return ctx.blockConcurrencyWhile(() =>
				scheduler.wait(2000).then(() => this.add(1)))`,
		} {
			start(fmt.Sprint(i), `const use = async () => {
				await (globalThis.keys ??= scheduler.wait(1000)); return this.add(1) };`+body, "1")
		}
	})
}

func TestAContinuationOutlivesItsEvent(t *testing.T) {
	withNeighbours(t, func(p pad, start func(key, body, want string)) {
		p.want(`globalThis.added = new Promise((r) => globalThis.go = r).then(() => this.add(5))
			return 1`, "1")
		start("b", `go(); return [await added, await this.add(1)]`, "[5,1]")
	})
}

func TestTheCodeOfAResetObjectHasNoEffect(t *testing.T) {
	const waits = `globalThis.sent = new Promise((r) => globalThis.go = r).then(() =>
		env.Pad.getByName("c").add(1)).catch((e) => /has ended/.test(e));`
	const settles = `await scheduler.wait(10); go()
		return [await sent, await env.Pad.getByName("c").add(0)]`
	for name, reset := range map[string]string{
		"before the promise is settled": `ctx.abort("gone")`,
		"before the continuation runs": `await ctx.blockConcurrencyWhile(() =>
			scheduler.wait(20).then(() => ctx.abort("gone")))`,
	} {
		t.Run(name, func(t *testing.T) {
			withNeighbours(t, func(p pad, start func(key, body, want string)) {
				start("b", settles, "[true,0]")
				p.want(waits+reset, "error gone")
			})
		})
	}
}

func TestRequestsMayAwaitOnePromise(t *testing.T) {
	const body = `await (shared.keys ??= scheduler.wait(20000))
		return inside("await scheduler.wait(%d); return new Response('a')")`
	for name, patience := range map[string]time.Duration{"the first visitor stays": time.Hour,
		"the first visitor leaves": time.Second} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(s site) {
				ctx, cancel := context.WithTimeout(s.t.Context(), patience)
				defer cancel()
				var requests sync.WaitGroup
				defer requests.Wait()
				requests.Go(func() {
					_, _ = s.rt.Fetch(ctx, s.program, runs(fmt.Sprintf(body, 0)))
				})
				for i := range 3 {
					synctest.Wait()
					requests.Go(func() { s.want(fmt.Sprintf(body, 50*(i+1)), "a") })
				}
			})
		})
	}
}

func TestRequestsThatHangDoNotKeepEachOther(t *testing.T) {
	withSite(t, func(s site) {
		began := time.Now()
		var requests sync.WaitGroup
		for range 2 {
			requests.Go(func() {
				s.want(`await scheduler.wait(1); await new Promise(() => {})`, hung)
			})
		}
		requests.Wait()
		if time.Since(began) > 11*time.Second {
			s.t.Errorf("they have ended after %v", time.Since(began))
		}
	})
}

func TestStoresFollowAwaitAndThenables(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const s = new (await import("node:async_hooks")).AsyncLocalStorage()
			const query = { then: (done) => done(s.getStore()) }
			return Promise.all([s.run(1, async () => await query), query,
				s.run(2, async () => { await scheduler.wait(1); return query })])`, `[1,null,2]`)
	})
}

func TestCleanupOfIterators(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`let reasons
			const [a, b] = new ReadableStream({ cancel(r) { reasons = r } }).tee()
			await a.cancel(1); await b.cancel(2); return reasons`, `[1,2]`)
		p.want(`let closed = false
			async function* rows() {
				try { yield } finally { await scheduler.wait(1); closed = true }
			}
			return Array.fromAsync(rows(), () => { throw 1 }).catch((e) => [e, closed])`,
			`[1,true]`)
	})
}

func TestFetchAfterASharedPromiseWaitsAtItsOwnGate(t *testing.T) {
	withSite(t, func(s site) {
		o := s.origin()
		s.want(`return env.Room.getByName("b").fetch("http://room/", { headers: { run:
			"shared.keys = scheduler.wait(200).then(() => { fetch('http://a.test/b') });" +
			"return new Response()" } })`, "")
		s.want(feeds(`setTimeout(async () => {
			ctx.storage.put("k", 1); await shared.keys; fetch("http://a.test/a") }, 100)`), "")
		s.world.Hold()
		time.Sleep(time.Second) // virtual
		if seen, _ := o.state(); fmt.Sprint(seen) != "[/b]" {
			s.t.Errorf("%v has left before the write of a was durable", seen)
		}
		s.world.Release()
		if seen, _ := o.state(); fmt.Sprint(seen) != "[/b /a]" {
			s.t.Errorf("%v has arrived", seen)
		}
	})
}

func TestSharedWorkGoesOnAfterTheFirstVisitorHasLeft(t *testing.T) {
	for name, body := range map[string]string{
		"two promises in a row": `await (shared.keys ??= scheduler.wait(2000))
			await (shared.settings ??= scheduler.wait(2000))`,
		"a lock": `await (shared.last = Promise.resolve(shared.last).then(() =>
			scheduler.wait(2000)))`,
		"stores": `const s = shared.s ??= new (await import("node:async_hooks")).AsyncLocalStorage()
			shared.connection ??= scheduler.wait(2000)
			const got = await s.run(request, () => shared.connection.then(() => s.getStore()))
			if (got !== request) throw new Error("the store of another request")`,
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(s site) {
				body += `; return new Response("a")`
				ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
				defer cancel()
				var requests sync.WaitGroup
				defer requests.Wait()
				requests.Go(func() { _, _ = s.rt.Fetch(ctx, s.program, runs(body)) })
				for range 5 {
					synctest.Wait()
					requests.Go(func() { s.want(body, "a") })
				}
			})
		})
	}
}
