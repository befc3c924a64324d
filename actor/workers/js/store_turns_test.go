package js_test

import (
	"bytes"
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// withStores runs a test on a site with the bindings KV, FILES and OTHER.
func withStores(t *testing.T, cfg js.Config, test func(site)) {
	withClasses(t, cfg, []actor.Class{kv.NewClass(nil), r2.NewClass(nil), r2.BlobClass}, test)
}

func withClasses(t *testing.T, cfg js.Config, classes []actor.Class, test func(site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(siteCode)
		p.External = []binding.Binding{{Kind: binding.KV, Name: "KV", Target: "notes"},
			{Kind: binding.R2, Name: "FILES", Target: "files"},
			{Kind: binding.R2, Name: "OTHER", Target: "other"}}
		cfg.Isolates = 1
		w := jstest.NewWith(t, cfg, p, classes...)
		test(site{t, w.Runtime, p, w})
	})
}

// smallBudget gives each store a window of 2 MiB.
var smallBudget = js.Config{Memory: 16 << 20, Budget: 32 << 20}

// countedReader adds the bytes that it returns to a sum.
type countedReader struct {
	io.Reader
	sum *atomic.Int64
}

func (r countedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.sum.Add(int64(n))
	return n, err
}

func putStream(store, key string, body io.Reader, length int) *js.Request {
	r := runs(fmt.Sprintf(`await env.%s.put(%q, request.body)
		return new Response("ok")`, store, key))
	r.Method, r.Stream, r.Length = "PUT", io.NopCloser(body), int64(length)
	return r
}

func (s site) wantOK(r *js.Request) {
	if got := s.get(r); got != "ok" {
		s.t.Error(got)
	}
}

func makePattern(size int) []byte { return bytes.Repeat([]byte("abcdefg"), size/7+1)[:size] }

func TestUploadsBeyondTheBudgetWaitInTheirConnections(t *testing.T) {
	slowtest.Only(t)
	for _, store := range []string{"FILES", "KV"} {
		t.Run(store, func(t *testing.T) {
			withStores(t, smallBudget, func(s site) {
				const n, size = 50, 800_000
				var read atomic.Int64
				var running sync.WaitGroup
				body := makePattern(size)
				s.world.Hold()
				for i := range n {
					from := countedReader{bytes.NewReader(body), &read}
					running.Go(func() { s.wantOK(putStream(store, fmt.Sprint(i), from, size)) })
				}
				s.world.Advance(15 * time.Second) // longer than anything waits for the budget
				if got := read.Load(); got > 5*size {
					s.t.Errorf("%d bytes were read for a store that takes none", got)
				}
				s.world.Release()
				running.Wait()
				s.wantNoBodies()
			})
		})
	}
}

// slowStore stands in for a KV namespace. Its calls wait until it is opened.
type slowStore struct {
	state   *actor.State
	waiting atomic.Int32
	opened  chan struct{}
}

func (o *slowStore) Put(ctx context.Context, _ actor.Raw) error {
	o.waiting.Add(1)
	return o.state.Await(ctx, func(context.Context) error {
		<-o.opened
		return nil
	})
}

// withSlowStore starts requests, and then runs a test while the store keeps their calls waiting.
func withSlowStore(t *testing.T, requests int, code string, test func(s site, waiting int32)) {
	store := new(slowStore)
	create := func(_ context.Context, s *actor.State) (*slowStore, error) {
		store.state = s
		return store, nil
	}
	class := actor.Define(binding.ClassKV, create, actor.Interleaved())
	withClasses(t, js.Config{}, []actor.Class{class}, func(s site) {
		store.opened = make(chan struct{})
		var running sync.WaitGroup
		for range requests {
			running.Go(func() { s.is(code+"; return 1", "1") })
		}
		s.world.Advance(5 * time.Second)
		test(s, store.waiting.Load())
		close(store.opened)
		running.Wait()
	})
}

func TestLargeCallsOfAllRequestsShareAWindow(t *testing.T) {
	withSlowStore(t, 12, `await env.KV.put("k", new Uint8Array(2e6))`, func(s site, waiting int32) {
		if waiting != 8 {
			s.t.Errorf("%d calls of 2 MB are in flight", waiting)
		}
	})
}

const putSixty = `await Promise.all(Array.from({ length: 60 }, () => env.KV.put("k", "v")))`

func TestSmallCallsOfAllRequestsShareAWindow(t *testing.T) {
	slowtest.Only(t)
	withSlowStore(t, 20, putSixty, func(s site, waiting int32) {
		if waiting != 1024 {
			s.t.Errorf("%d calls are in flight", waiting)
		}
	})
}

func TestCallsGiveUpOnAStoreThatIsStuck(t *testing.T) {
	withSlowStore(t, 16, strings.Replace(putSixty, "60", "64", 1), func(s site, _ int32) {
		began := time.Now()
		s.is(`const all = await Promise.allSettled([1, 2, 3].map(() => env.KV.get("k")))
		return all.every(({ reason: e }) => e.overloaded && /several stores/.test(e))`, "true")
		if took := time.Since(began); took > 30*time.Second {
			s.t.Errorf("the calls have waited for %v", took)
		}
	})
}

func TestCallsThatWaitForTheirTurnKeepTheirOrder(t *testing.T) {
	withStores(t, smallBudget, func(s site) {
		var running sync.WaitGroup
		s.world.Hold()
		for i := range 5 {
			running.Go(func() {
				s.is(fmt.Sprintf(`const key = "k%d"
				await Promise.all([env.KV.put(key, new Uint8Array(1e6)), env.KV.put(key, "last")])
				return env.KV.get(key)`, i), `"last"`)
			})
		}
		s.world.Advance(time.Second)
		s.world.Release()
		running.Wait()
	})
}

func TestSlowUploadsDoNotHoldUpQuickOnes(t *testing.T) {
	slowtest.Only(t)
	withStores(t, js.Config{}, func(s site) {
		const size = 3 << 20
		body, resume := makePattern(size), make(chan struct{})
		var running sync.WaitGroup
		for i := range 20 {
			from, to := io.Pipe()
			running.Go(func() { s.wantOK(putStream("FILES", fmt.Sprint(i), from, 1<<20)) })
			running.Go(func() {
				to.Write(body[:10_000])
				<-resume
				to.Write(body[10_000 : 1<<20])
				to.Close()
			})
		}
		synctest.Wait()
		began := time.Now()
		s.wantOK(putStream("FILES", "quick", bytes.NewReader(body), size))
		if time.Since(began) > time.Second {
			s.t.Errorf("the quick upload has waited for %v", time.Since(began))
		}
		close(resume)
		running.Wait()
		s.wantNoBodies()
	})
}

func TestSlowUploadsTakeOnlyTheMemoryThatTheyHaveFilled(t *testing.T) {
	withStores(t, smallBudget, func(s site) {
		const size = 1 << 20
		body := makePattern(size)
		var running sync.WaitGroup
		var senders []*io.PipeWriter
		for i := range 40 { // their declared lengths exceed the budget
			from, to := io.Pipe()
			senders = append(senders, to)
			running.Go(func() { s.get(putStream("FILES", fmt.Sprint(i), from, size)) })
			go to.Write(body[:70_000])
		}
		s.world.Advance(2 * time.Second)
		began := time.Now()
		s.wantOK(putStream("FILES", "quick", bytes.NewReader(body), size))
		if time.Since(began) > time.Second {
			s.t.Errorf("the quick upload has waited for %v", time.Since(began))
		}
		for _, to := range senders {
			to.Close()
		}
		running.Wait()
		s.wantNoBodies()
	})
}

func TestUploadsArriveWholeAtEachSize(t *testing.T) {
	slowtest.Only(t)
	withStores(t, smallBudget, func(s site) {
		const mib = 1 << 20
		for _, size := range []int{0, 4095, 4096, 4097, 64<<10 + 1, mib, mib + 1, 2*mib + 4096} {
			body := makePattern(size)
			for _, length := range []int{size, -1} {
				key := fmt.Sprint(size, length)
				for _, store := range []string{"FILES", "KV"} {
					from := iotest.HalfReader(bytes.NewReader(body))
					s.wantOK(putStream(store, key, from, length))
				}
				s.is(fmt.Sprintf(`const key = %q, file = await env.FILES.get(key)
				const copy = await env.OTHER.put(key, await env.KV.get(key, "arrayBuffer"))
				return [file.etag, (await env.OTHER.put(key, file.body)).etag, copy.etag]`, key),
					fmt.Sprintf(`["%x","%[1]x","%[1]x"]`, md5.Sum(body)))
			}
		}
		for _, store := range []string{"FILES", "KV"} {
			short := putStream(store, "cut", bytes.NewReader(makePattern(1<<20)), 1<<20+1)
			if got := s.get(short); !strings.Contains(got, "declared length") {
				s.t.Errorf("a cut upload to %s: %s", store, got)
			}
			s.is(`return env.`+store+`.get("cut")`, "null")
		}
		s.wantNoBodies()
	})
}

// blobCounts stands in for all blobs.
type blobCounts struct{ pieces, drops atomic.Int32 }

func (c *blobCounts) Append(context.Context, actor.Raw) error { c.pieces.Add(1); return nil }
func (c *blobCounts) Drop(context.Context) error              { c.drops.Add(1); return nil }

func TestUploadOfAVisitorWhoLeftIsDroppedAfterAMinute(t *testing.T) {
	counts := new(blobCounts)
	blobs := actor.Define(binding.ClassBlob,
		func(context.Context, *actor.State) (*blobCounts, error) { return counts, nil })
	withClasses(t, js.Config{}, []actor.Class{r2.NewClass(nil), blobs}, func(s site) {
		s.wantOK(putStream("FILES", "kept", bytes.NewReader(make([]byte, 1e6)), 1e6))
		ctx, leave := context.WithCancel(s.t.Context())
		from, to := io.Pipe()
		defer to.Close()
		go s.rt.Fetch(ctx, s.program, putStream("FILES", "cut", from, 9<<20))
		to.Write(make([]byte, 2<<20+1))
		synctest.Wait()
		leave()
		s.world.Advance(time.Minute + 2*time.Second)
		if pieces, drops := counts.pieces.Load(), counts.drops.Load(); pieces != 3 || drops != 1 {
			s.t.Errorf("%d pieces were written, and %d blobs dropped", pieces, drops)
		}
	})
}
