package js_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// uploads returns a request whose body the test writes.
func uploads(code string, length int64) (*js.Request, *io.PipeWriter) {
	from, to := io.Pipe()
	r := runs(code)
	r.Method, r.Stream, r.Length = "PUT", from, length
	return r, to
}

// upload sends the parts a second apart, and then end. It returns the response's body.
func (s site) upload(code string, end error, parts ...string) string {
	r, to := uploads(code, -1)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		for _, part := range parts {
			io.WriteString(to, part)
			time.Sleep(time.Second)
		}
		to.CloseWithError(end)
	}()
	got := s.get(r)
	r.Stream.Close()
	<-sent
	return got
}

// forwards passes the request's body on to code in an object.
func forwards(code string) string {
	quoted := strings.NewReplacer(`\`, `\\`, "`", "\\`").Replace(code)
	return "return inside(`" + quoted + "`, { method: 'PUT', body: request.body })"
}

func (s site) wantNoBodies() {
	s.t.Helper()
	synctest.Wait()
	if n := s.rt.Memory().Bytes["bodies"]; n != 0 {
		s.t.Errorf("%d bytes of bodies are still charged", n)
	}
}

const (
	echoes    = `return new Response(request.body)`
	readsText = `return new Response(await request.text())`
)

func (s site) wantEchoInPieces(code string, length int64) {
	r, to := uploads(code, 3)
	resp, err := s.rt.Fetch(s.t.Context(), s.program, r)
	if err != nil || resp.Stream.Length() != length {
		s.t.Fatalf("%s: %+v, %v", code, resp, err)
	}
	for _, part := range []string{"a", "b", "c"} {
		io.WriteString(to, part)
		if piece, err := resp.Stream.Next(s.t.Context()); string(piece) != part {
			s.t.Fatalf("%s: got %q, %v; want %q", code, piece, err, part)
		}
		time.Sleep(time.Minute)
	}
	to.Close()
	if drain(resp.Stream) != "" {
		s.t.Errorf("%s: the echo has not ended well", code)
	}
	s.wantNoBodies()
}

func TestBodiesStreamBothWaysAtOnce(t *testing.T) {
	const piped = `request = new Request(request.url,
		{ method: "PUT", body: request.body.pipeThrough(new TransformStream()) }); `
	withSite(t, func(s site) {
		s.wantEchoInPieces(echoes, 3)
		s.wantEchoInPieces(forwards(forwards(echoes)), 3)
		s.wantEchoInPieces(piped+forwards(piped+forwards(piped+echoes)), -1)
		s.wantEchoInPieces(`request = request.clone(); `+forwards(echoes), 3)
	})
}

func TestAnUploadFinishesWhileItsShardIsToMove(t *testing.T) {
	slowtest.Only(t)
	_ = onCluster(t, func(s site, c *nodetest.Cluster) error {
		s.wantEchoInPieces(forwards(forwards(echoes)), 3)
		got := make(chan string)
		go func() { got <- s.upload(forwards(readsText), nil, "a", "b", "c") }()
		time.Sleep(time.Second / 2)
		c.Move("Room", "a")
		if text := <-got; text != "abc" {
			s.t.Error(text)
		}
		return nil
	})
}

func TestAnUploadArrivesWholeOrFails(t *testing.T) {
	const passes = `return fetch("http://a.test", { method: "PUT", body: request.body })`
	withSite(t, func(s site) {
		s.origin()
		for _, code := range []string{readsText, passes, forwards(readsText), forwards(passes),
			forwards(`return new Response(await ctx.storage.transaction(() => request.text()))`),
			forwards(`return new Response(await ctx.blockConcurrencyWhile(() => request.text()))`),
		} {
			if got := s.upload(code, nil, "a", "b"); !strings.HasSuffix(got, "ab") {
				s.t.Errorf("%s: %s", code, got)
			}
			if got := s.upload(code, io.ErrUnexpectedEOF, "a"); !strings.Contains(got, "connection lost") {
				s.t.Errorf("%s: a cut upload gives %s", code, got)
			}
			s.wantNoBodies()
		}
		s.is("await inside(`"+readsText+"`"+`, { method: "PUT",
			body: new ReadableStream({ pull() { throw new RangeError("torn") } }) })`, "RangeError: torn")
	})
}

func TestAnUploadIsSentAgainIfTheServerAsks(t *testing.T) {
	withSite(t, func(s site) {
		s.origin()
		for _, c := range [][2]string{{"307?/b", ""}, {"301?/307?/b", ""}, {"sized", ""},
			{"sized", ".pipeThrough(new TransformStream())"}} {
			code := `return fetch("http://a.test/` + c[0] + `",
				{ method: "PUT", body: request.body` + c[1] + ` })`
			for _, code := range []string{code, forwards(code)} {
				if got := s.upload(code, nil, "a", "b"); !strings.HasSuffix(got, "Length:[2]] ab") {
					s.t.Errorf("%s: %s", code, got)
				}
				if got := s.upload(code, io.ErrUnexpectedEOF, "a"); strings.HasPrefix(got, "PUT") {
					s.t.Errorf("%s: a cut upload gives %s", code, got)
				}
				s.wantNoBodies()
			}
		}
	})
}

func TestACompleteResponseIsNoStreamUnlessTheCallerAsks(t *testing.T) {
	withSite(t, func(s site) {
		for _, code := range []string{readsText, echoes, forwards(readsText), forwards(echoes)} {
			r := runs(code)
			r.Method, r.Body, r.StreamLarge = "PUT", bytes.Repeat([]byte("a"), 100_000), false
			resp, err := s.rt.Fetch(s.t.Context(), s.program, r)
			if err != nil || !bytes.Equal(resp.Body, r.Body) {
				s.t.Errorf("%s: the response lacks its Body; error: %v", code, err)
			}
			s.wantNoBodies()
		}
	})
}

func TestAnUploadCanBeSavedAfterItsResponse(t *testing.T) {
	const saves = `ctx.waitUntil(scheduler.wait(5000).then(() => request.text())
		.then(text => console.log("saved", text))); return new Response()`
	withSite(t, func(s site) {
		for i, code := range []string{saves, forwards(saves),
			strings.TrimPrefix(forwards(saves), "return") + "; return new Response()"} {
			s.upload(code, nil, "a", "b")
			time.Sleep(10 * time.Second)
			s.logged("saved ab", i+1)
		}
		s.wantNoBodies()
	})
}

func TestARefusalDoesNotWaitForTheUpload(t *testing.T) {
	withSite(t, func(s site) {
		r, to := uploads(forwards(`return new Response("no")`), -1)
		if got := s.get(r); got != "no" {
			s.t.Error(got)
		}
		time.Sleep(time.Second)
		if _, err := io.WriteString(to, "a"); err == nil {
			s.t.Error("the upload is still read")
		}
		s.wantNoBodies()
	})
}

func TestAPieceOfARequestPassesTheOutputGate(t *testing.T) {
	withSite(t, func(s site) {
		o := s.origin()
		s.want(feeds(`fetch("http://a.test", { method: "PUT", body: new ReadableStream({ start(c) {
			setTimeout(() => { c.close(); ctx.storage.put("k", 1) }, 100) } }) })`), "")
		s.world.Hold()
		time.Sleep(time.Second)
		if _, busy := o.state(); busy != 1 {
			s.t.Error("the request has ended before the write of its step was durable")
		}
		s.world.Release()
		if _, busy := o.state(); busy != 0 {
			s.t.Error("the request has not ended")
		}
	})
}

// forwarder refuses streamed requests, as the object of an old ID does once it only forwards.
type forwarder struct{ actor.Ref }

func (o forwarder) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	b := bytes.Replace(arg.(codec.SharedRaw), []byte("\xc1jsu"), []byte("\xc1js?"), 1)
	arg = codec.SharedRaw(b)
	return o.Ref.Start(ctx, strings.Replace(method, "push", "unknown", 1), arg, opts...)
}

func TestRefusedUploadIsSentAgainInOneCall(t *testing.T) {
	withSite(t, func(s site) {
		s.rt = js.New(js.Config{Objects: func(id actor.ID) actor.Ref {
			return forwarder{s.world.Ref(id.String())}
		}})
		defer s.rt.Close()
		if got := s.upload(forwards(readsText), nil, "a", "b"); got != "ab" {
			s.t.Error(got)
		}
		time.Sleep(time.Second)
		s.wantNoBodies()
	})
}

func TestSlowReadersAreChargedAndLeaveRoomForSmallResponses(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		w := jstest.NewWith(t, js.Config{Budget: 32 << 20, Isolates: 1}, jstest.NewProgram(siteCode))
		s := site{t, w.Runtime, w.Source.Program.Load(), w}
		const large = `const b = new Uint8Array(2 << 20); b[0] = shared.n = ~~shared.n + 1
			return new Response(b)`
		for _, code := range []string{large, "return inside(`" + large + "`)",
			`return new Response(ReadableStream.from([new Uint8Array(2 << 20)]))`} {
			var open []*js.Stream
			var err error
			for len(open) <= 16 && (err == nil || err == io.EOF) {
				var resp *js.Response
				if resp, err = s.rt.Fetch(t.Context(), s.program, runs(code)); err == nil {
					open = append(open, resp.Stream)
					_, err = resp.Stream.Borrow(t.Context())
				}
			}
			if !errors.Is(err, actor.ErrOverloaded) || len(open) < 4 {
				t.Errorf("%s: %v after %d responses", code, err, len(open))
			}
			s.want(`return inside("return new Response('a')")`, "a")
			for _, stream := range open {
				stream.Close()
			}
			s.wantNoBodies()
		}
	})
}

func TestEqualResponsesAreHeldOnce(t *testing.T) {
	withSite(t, func(s site) {
		const file = `return new Response(new Uint8Array(1 << 20))`
		first, second := s.open(file), s.open("return inside(`"+file+"`)")
		if n := s.rt.Memory().Bytes["bodies"]; n>>20 != 1 {
			s.t.Errorf("%d bytes are charged", n)
		}
		if text := drain(first); len(text) != 1<<20 || drain(second) != text {
			s.t.Error("the bodies differ")
		}
		s.wantNoBodies()
	})
}

func TestASignalEndsABodyThatIsPassedOn(t *testing.T) {
	withSite(t, func(s site) {
		s.origin()
		s.want(`return fetch("http://a.test/quiet", { signal: AbortSignal.timeout(10) })`, "a! ...")
		s.wantNoBodies()
	})
}

func TestAnUnreadSmallResponseHoldsNothing(t *testing.T) {
	withSite(t, func(s site) {
		s.origin()
		s.want(feeds(`await fetch("http://a.test/"); this.kept = await fetch("http://a.test/gzip")`), "")
		s.wantNoBodies()
		s.want(`return inside("return this.kept")`, "abc")
	})
}

// Between the end of one read and its next step, an object has no pending operation.
func TestAnUploadIsKeptWhileItsReaderWaitsForItsTurn(t *testing.T) {
	const saves = `const reader = request.body.getReader()
		ctx.waitUntil((async () => {
		  let n = (await reader.read()).value.length
		  for (let r; !(r = await reader.read()).done;) n += r.value.length
		  console.log("saved", n + ";")
		})())
		await ctx.blockConcurrencyWhile(() => scheduler.wait(100))
		return new Response()`
	withSite(t, func(s site) {
		r, to := uploads(forwards(saves), -1)
		go func() {
			defer to.Close()
			for range 3 {
				to.Write(make([]byte, 40_000))
				time.Sleep(time.Second) // virtual
			}
		}()
		s.get(r)
		s.wantSaved(120_000, 1)
	})
}
