package js_test

import (
	"strconv"
	"testing"
)

// These tests hold what programs do with the results and members of stubs.

func TestResultsOfCallsArePromises(t *testing.T) {
	withEachPeer(t,
		`const p = peer.run("return 1")
		p.status = "noted"
		return [p instanceof Promise, {}.toString.call(p), p.status, JSON.stringify({ n: await p }),
		  await Promise.resolve(p), await Promise.race([p]), await p.finally(() => {})]`,
		`[true,"[object Promise]","noted","{\"n\":1}",1,1,1]`,
		`const p = peer.run("throw new RangeError('no')"); ctx.waitUntil(p.catch(() => {}))
		return (await Promise.allSettled([p]))[0].reason.name`, `"RangeError"`,
		`return `+room+`.run("return ctx.blockConcurrencyWhile(() => " +
		  "ctx.exports.Back.run('return 2'))")`, "2",
		`return new Response(new ReadableStream({ start: () => peer.run(""),
		  pull: (c) => (c.close(), peer.run("")) })).text()`, `""`,
	)
}

func TestMethodsOfStubsAreFunctions(t *testing.T) {
	withEachPeer(t,
		`const { run } = peer
		return [run instanceof Function, await run.call(peer, "return 1"),
		  await run.apply(peer, ["return a", 2]), await run.bind(peer, "return a")(3)]`,
		`[true,1,2,3]`,
		`await peer.run("", peer.run)`,
		`DataCloneError: Could not serialize object of type "RpcProperty"...`,
		`await peer.run("", peer.run(""))`,
		`DataCloneError: Could not serialize object of type "RpcPromise"...`,
	)
}

func TestLoggingCallsNothing(t *testing.T) {
	withPeers(t, func(s site) {
		s.is(`const { inspect, format } = await import("node:util"), used = []
			const spy = new Proxy(new Counter(), { get(_, name) {
			  if (typeof name === "string" && name !== "dup" && name !== "then") used.push(name)
			} })
			for (const peer of [`+room+`, ctx.exports.Back, ctx.exports.Back({})]) {
			  const result = peer.run("return a", spy), stub = await result
			  const all = [peer, peer.run, peer.run.deep, result, result.member, stub, stub.member]
			  console.log(...all, all)
			  console.log(inspect(all), format("%s %o %j", stub, result, all.slice(1)), all.join())
			  await peer.run("")
			}
			await settle()
			return used`, "[]")
		s.logged("[RpcStub]", 6)
		s.logged("cannot be shown", 0)
		s.logged("Uncaught", 0)
	})
}

func TestAPipelinedPartHasItsOwnDisposal(t *testing.T) {
	withEachPeer(t, `const p = peer.run("return { c: new Counter(), data: {} }")
		const c = await p.c, data = await p.data
		data[Symbol.dispose](); p[Symbol.dispose](); await p
		return [await c.add(1), await p.c.add(1).catch((e) => e.message)]`,
		`[2,"RPC stub used after being disposed."]`)
}

func TestAPipelinedCallCopiesItsArgumentsAtOnce(t *testing.T) {
	withEachPeer(t, `const p = peer.run("return { echo: async (a, f) => [a, await f()] }")
		const a = { n: 1, list: [{}], map: new Map(), bytes: new Uint8Array(1), at: new Date(0) }
		a.same = a.list
		const sent = p.echo(a, () => "called")
		a.n = a.list[0].n = a.bytes[0] = 2; a.map.set(1, 1); a.at.setTime(2)
		const [b, called] = await sent
		return [b.n, b.list, b.map.size, b.bytes[0], +b.at, b.same === b.list, called]`,
		`[1,[{}],0,0,0,true,"called"]`)
}

func TestCallsOfAServiceBeginInTheirOrder(t *testing.T) {
	const calls = `const numbers = [...Array(200).keys()], { Back } = ctx.exports
		await Back.run("globalThis.begun = []")
		await Promise.all(numbers.map((i) => Back.run("begun.push(a)", i)))
		return await Back.run("return begun.join()") === numbers.join()`
	withPeers(t, func(s site) {
		s.is(calls, "true")
		s.is(`return `+room+`.run(`+strconv.Quote(calls)+`)`, "true")

		// A call does not wait until the one before it has returned.
		s.is(`const { Back } = ctx.exports, { promise, resolve } = Promise.withResolvers()
			const first = Back.run("return a()", () => promise)
			resolve(await Back.run("return 2"))
			return first`, "2")
	})
}
