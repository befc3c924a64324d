package js_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// serveSocket notes each message and the close. It echoes the messages that are no commands.
func serveSocket(w http.ResponseWriter, r *http.Request, note func(string)) {
	c, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{"b"}})
	if err != nil {
		return
	}
	defer c.CloseNow()
	c.SetReadLimit(-1)
	for ctx := context.Background(); ; {
		kind, data, err := c.Read(ctx)
		if err != nil {
			note(fmt.Sprint("closed:", int(websocket.CloseStatus(err))))
			return
		}
		note(fmt.Sprintf("%.10s", data))
		switch command, arg, _ := strings.Cut(string(data), " "); command {
		case "drop":
			return
		case "cut":
			m, _ := c.Writer(ctx, kind)
			m.Write(data)
			c.Ping(c.CloseRead(ctx)) // it flushes the fragment
			return
		case "close":
			c.Close(4001, "bye")
			return
		case "header":
			data = []byte(r.Header.Get(arg))
		case "bytes":
			n, _ := strconv.Atoi(arg)
			kind, data = websocket.MessageBinary, make([]byte, n)
		case "flood":
			for c.Write(ctx, kind, data) == nil {
			}
		case "note":
			continue
		}
		c.Write(ctx, kind, data)
	}
}

// client has next(type), which awaits an event of ws.
const client = `const next = (type) => new Promise((r) => ws.addEventListener(type, r, { once: true }))
	const ask = async (data) => (ws.send(data), (await next("message")).data)
	const end = () => next("close").then((e) => [e.code, e.reason, e.wasClean])
`

func connectTo(url string) string {
	return client + `const ws = new WebSocket("` + url + `/socket"); await next("open")
		ws.binaryType = "arraybuffer"; `
}

var connected = connectTo("ws://a.test")

// wantSeen compares all that the server has seen since the last call.
func (o *origin) wantSeen(t *testing.T, want string) {
	t.Helper()
	seen, _ := o.state()
	if got := strings.Join(seen, ","); got != want {
		t.Errorf("the server has seen %q, want %q", got, want)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.seen = nil
}

// passTime lets virtual time pass.
func (s site) passTime(d time.Duration) {
	s.is(fmt.Sprintf("await scheduler.wait(%d); return 0", d.Milliseconds()), "0")
}

func (s site) wantNoSocketMemory() {
	s.t.Helper()
	s.passTime(2 * time.Minute)
	if n := s.rt.Memory().Bytes["sockets"]; n != 0 {
		s.t.Errorf("sockets still hold %d bytes", n)
	}
}

func TestClientSockets(t *testing.T) {
	withSite(t, func(s site) {
		s.origin()
		s.is(client+`const ws = new WebSocket("ws://a.test/socket", ["a", "b"]), was = ws.readyState
			await next("open")
			const got = [was, ws.readyState, ws.protocol, await ask("é"), await ask(""),
				(await ask(bytes(""))).size, (await ask("x".repeat(70000))).length]
			ws.close(4000, "done")
			return [...got, ws.readyState, await end(), ws.readyState]`,
			`[0,1,"b","é","",0,70000,2,[4000,"done",true],3]`)
		s.is(connected+`ws.send("close"); return end()`, `[4001,"bye",true]`)
		s.is(connected+`ws.send("drop"); return end()`, `[1006,...`)
		for url, want := range map[string]string{"down.test": `["Network connection lost.",[1006...`,
			"a.test/301?/socket": `["Failed to establish the WebSocket connection: expected...`} {
			s.is(client+`const ws = new WebSocket("ws://`+url+`")
				return Promise.all([next("error").then((e) => e.error.message), end()])`, want)
		}
		s.is(client+`const ws = new WebSocket("ws://a.test/silent"); ws.close(); return end()`,
			"[1006...")
		const upgrade = `headers: { upgrade: "WebSocket", token: "t", "ringfence-forwarded": "" }`
		s.is(client+`const r = await fetch("http://a.test/307?/socket", { `+upgrade+` })
			const ws = r.webSocket; ws.accept()
			return [r.status, await ask("header token"), await ask("header `+workerMark+`")]`,
			`[101,"t","worker"]`)
		s.is(`return (await fetch("http://a.test/gzip", { `+upgrade+` })).text()`, `"abc"`)
		s.is(`await fetch("http://a.test/silent", { `+upgrade+`, signal: AbortSignal.timeout(9) })`,
			"TimeoutError...")
		s.want("return inside(`return ctx.storage.transaction(async () => {"+connected+
			`return new Response(await ask("header `+workerMark+`").finally(() => ws.close())) })`+"`)",
			"worker")
		s.wantNoSocketMemory()
	})
}

func TestClientSocketDropsAMessageThatTheConnectionCuts(t *testing.T) {
	withSite(t, func(s site) {
		s.origin()
		s.is(connected+`ws.send("cut")
			return Promise.race([next("message").then((e) => e.data), end()])`, `[1006,...`)
	})
}

func TestClientSocketWaitsForEarlierWrites(t *testing.T) {
	withSite(t, func(s site) {
		o := s.origin()
		for _, step := range [][2]string{
			{`this.ws = new WebSocket("ws://a.test/socket")`, "/socket"},
			{`this.ws.send("1"); setTimeout(() => this.ws.send("2"), 9)`, "1,2"},
			{`this.ws.close(1000)`, "closed:1000"},
		} {
			s.want(feeds(`setTimeout(() => { ctx.storage.put("k", 1); `+step[0]+` }, 100)`), "")
			s.world.Hold()
			s.passTime(time.Second)
			o.wantSeen(t, "")
			s.world.Release()
			o.wantSeen(t, step[1])
		}
	})
}

func TestClientSocketOutlivesTheDeadlineOfACaller(t *testing.T) {
	slowtest.Only(t)
	withPad(t, func(p pad) {
		o := site{t: p.t, rt: p.Runtime}.origin()
		p.want(connected+`globalThis.kept = ws; return 1`, "1")
		p.Hold()
		ctx, cancel := context.WithTimeout(p.t.Context(), time.Second)
		defer cancel()
		if p.Ref("Pad/a").Call(ctx, "run", `ctx.storage.put("k", 1); kept.send("1")`, nil) == nil {
			t.Error("the call has not waited for its write")
		}
		o.wantSeen(t, "/socket")
		p.Release()
		p.want(`kept.send("2"); return 1`, "1")
		o.wantSeen(t, "1,2")
	})
}

func TestClientSocketEndsWithItsInstance(t *testing.T) {
	slowtest.Only(t)
	withSite(t, func(s site) {
		o := s.origin()
		s.is(connected+`ws.send("note"); return 1`, "1")
		s.passTime(31 * time.Second)
		o.wantSeen(t, "/socket,note,closed:1001")

		s.want(feeds(connected), "")
		s.program = deploy(s.world, siteCode)
		s.passTime(21 * time.Second)
		o.wantSeen(t, "/socket,closed:1012")
		s.logged("a WebSocket to a server was closed", 1)

		s.is(feeds(connected+`ws.send("lost"); ctx.abort("end")`), "Error: ...")
		o.wantSeen(t, "/socket,closed:1012")

		s.want(feeds(connected+`ws.onmessage = () => this.notes.push(0) < 3 &&
			setTimeout(() => ws.send("x"), 600_000); ws.send("x")`), "")
		s.passTime(34 * time.Minute)
		o.wantSeen(t, "/socket,x,x,x")
		s.passTime(2 * time.Minute)
		o.wantSeen(t, "closed:1001")

		s.want(feeds(`await fetch("http://a.test/socket", { headers: { upgrade: "websocket" } })
			setInterval(() => {}, 1000)`), "")
		s.passTime(6 * time.Minute)
		o.wantSeen(t, "/socket,closed:1001")
		s.wantNoSocketMemory()

		s.want(feeds(connected), "")
		s.rt.Close() // as at the end of a preview
		o.wantSeen(t, "/socket,closed:1012")
	})
}

func TestObjectHearsThatItsIdleClientSocketsClose(t *testing.T) {
	slowtest.Only(t)
	withSite(t, func(s site) {
		o := s.origin()
		s.want(feeds(connected+`end().then(async ([code]) => { await scheduler.wait(1000)
			`+connected+`ws.send("note " + code) })`), "")
		s.passTime(16 * time.Minute)
		o.wantSeen(t, "/socket,closed:1001,/socket,note 1001")
		s.passTime(16 * time.Minute)
		o.wantSeen(t, "closed:1001")
		s.wantNoSocketMemory()
	})
}

func siteWith(t *testing.T, cfg js.Config) site {
	cfg.Isolates = 1
	w := jstest.NewWith(t, cfg, jstest.NewProgram(siteCode))
	return site{t, w.Runtime, w.Source.Program.Load(), w}
}

func TestClientSocketMemoryIsBounded(t *testing.T) {
	slowtest.Only(t)
	const backlog = `const m = new Uint8Array(1 << 20); let n = 0
		try { for (; n < 99; n++) ws.send(m) } catch (e) { return [e.name, e.overloaded] }`
	for mib, want := range map[int][2]string{32: {`[1013...`, `["Error",true]`},
		1024: {`[1009...`, `["RangeError",null]`}} {
		synctest.Test(t, func(t *testing.T) {
			s := siteWith(t, js.Config{Budget: mib << 20})
			s.origin()
			s.is(connected+`return (await ask("bytes 5000000")).byteLength`, "5000000")
			s.is(connected+`ws.send("bytes 34000000"); return end()`, want[0])
			s.is(connected+backlog, want[1])
			s.wantNoSocketMemory()
		})
	}
}

func TestClientSocketsReachOnlyAllowedAddresses(t *testing.T) {
	slowtest.Only(t)
	server := httptest.NewServer(new(origin))
	defer server.Close()
	for flag, want := range map[string]string{"none": "Error: cannot connect to ...",
		"public": "Error: cannot connect to ...", "127.0.0.1": "101"} {
		rules, err := egress.Parse([]string{flag})
		if err != nil {
			t.Fatal(err)
		}
		s, to := siteWith(t, js.Config{FetchAllow: rules}), server.Listener.Addr().String()+"/socket"
		s.is(`return (await fetch("http://`+to+`", { headers: { upgrade: "websocket" } })).status`,
			want)
		s.is(`const ws = new WebSocket("ws://`+to+`"); return new Promise((resolve, reject) => {
			ws.onopen = () => resolve(101); ws.onerror = (e) => reject(e.error) })`, want)
	}
}

func TestAFastServerDoesNotStarveItsObject(t *testing.T) {
	slowtest.Only(t)
	server := httptest.NewServer(new(origin))
	defer server.Close()
	s := newSite(t)
	s.want(feeds(connectTo("ws://"+server.Listener.Addr().String())+`let n = 0
		this.many = new Promise((r) => ws.onmessage = () => {
			ctx.storage.kv.put("n", ++n); if (n === 5000) r() })
		ws.send("flood")`), "")
	s.want(feeds(`await this.many`), "")
	s.want(feeds(""), "")
}

func TestOnlyTheOwnerSendsOnAClientSocket(t *testing.T) {
	slowtest.Only(t)
	onCluster(t, func(s site, c *nodetest.Cluster) error {
		o := s.origin()
		ticks := connected + `setInterval(() => ws.send("old"), 70); `
		s.want(feeds(ticks), "")
		began := time.Now()
		c.Move("Room", "a")
		if seen, _ := o.state(); !slices.Contains(seen, "closed:1012") || time.Since(began) > 5*time.Second {
			t.Errorf("%v after the start of a move, the server has seen %v", time.Since(began), seen)
		}
		s.want(feeds(ticks+`setTimeout(() => { ctx.storage.put("k", 1); ws.send("lost") }, 100)`), "")
		old := c.Owner("Room", "a")
		c.Cut(old)
		defer c.Heal(old)
		s.passTime(3 * time.Second)
		s.get(runs(feeds(""))) // the client learns that the owner is gone
		s.want(feeds(connected+`await ask("new"); ws.close()`), "")
		s.passTime(10 * time.Second)
		seen, open := o.state()
		if slices.Contains(seen, "lost") || slices.Contains(seen[slices.Index(seen, "new"):], "old") ||
			open != 0 {
			t.Errorf("the server has %d sockets, and has seen %v", open, seen)
		}
		return nil
	})
}
