package js_test

import (
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const (
	putEntry  = `await caches.default.put("http://a/", new Response("kept")); return true`
	readEntry = `return await (await caches.default.match("http://a/"))?.text() ?? "miss"`
)

// beside returns the site of a further Program in the same Runtime.
func (s site) beside(worker, version string) site {
	s.program = jstest.NewProgram(siteCode)
	s.program.Worker, s.program.Version = worker, version
	return s
}

func TestOnlyAWorkersOwnVersionsShareItsCache(t *testing.T) {
	withSite(t, func(s site) {
		s.is(putEntry, "true")
		s.beside("test", "2").is(readEntry, `"kept"`)
		s.beside("other", "1").is(readEntry, `"miss"`)

		preview := s
		preview.rt = js.New(js.Config{Parent: s.rt})
		defer preview.rt.Close()
		preview.is(readEntry, `"miss"`)

		if m := s.rt.Memory(); m.CacheHits != 1 || m.CacheMisses != 2 || m.Bytes["cache"] == 0 {
			s.t.Errorf("the figures are %+v", m)
		}
	})
}

func TestTheSuccessorOfAnUndeployedWorkerSharesNothingWithIt(t *testing.T) {
	withSite(t, func(old site) {
		old.is(putEntry, "true")
		successor := old.beside("test", "2")
		old.rt.ForgetWorker("test")
		old.rt.Keep([]*program.Program{successor.program})

		old.is(putEntry, "true")
		successor.is(readEntry, `"miss"`)
		successor.is(putEntry, "true")
		successor.is(readEntry, `"kept"`)
		old.is(readEntry, `"miss"`)
	})
}

func TestAnObjectsPutWaitsUntilItsWritesAreDurable(t *testing.T) {
	withSite(t, func(s site) {
		s.is(`await inside("return new Response()"); return true`, "true")
		s.world.Hold()
		go s.is("await inside(`this.ctx.storage.kv.put('k', 1); caches.default.put('http://a/', "+
			"new Response('kept')); return new Response()`); return true", "true")
		synctest.Wait()
		s.is(readEntry, `"miss"`)

		s.world.Release()
		synctest.Wait()
		s.is(readEntry, `"kept"`)
	})
}

func TestATransactionReadsWhatItHasCached(t *testing.T) {
	withSite(t, func(s site) {
		s.want("return inside(`return new Response(await this.ctx.storage.transaction(async () => {"+
			"await (async () => {"+putEntry+"})();"+readEntry+"}))`)", "kept")
		synctest.Wait()
		s.is(readEntry, `"kept"`)
	})
}

func TestADeleteWithinATransactionReportsItsEntry(t *testing.T) {
	const remove = "return inside(`return Response.json(await this.ctx.storage.transaction(() =>" +
		" caches.default.delete('http://a/gone')))`)"
	withSite(t, func(s site) {
		s.is(`await caches.default.put("http://a/gone", new Response("x")); return 1`, `1`)
		s.want(remove, "true")
		synctest.Wait()
		s.want(remove, "false")
	})
}

func TestAHugeCloneDoesNotFillTheIsolate(t *testing.T) {
	slowtest.Only(t)
	w := jstest.NewWith(t, js.Config{Memory: 32 << 20, Budget: 2 << 30}, jstest.NewProgram(scripted))
	const clone = `let left = 64, size = 0
		const response = new Response(new ReadableStream({
			pull: (c) => left-- > 0 ? c.enqueue(new Uint8Array(1 << 20)) : c.close() }))
		await caches.default.put("http://a/", response.clone())
		for await (const piece of response.body) size += piece.length
		return [size >> 20, !!await caches.default.match("http://a/")]`
	runScripts(t, w, [][2]string{{clone, "[64,false]"}})
}
