package js_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const tcpCode = `import { DurableObject } from "cloudflare:workers"
import { connect } from "cloudflare:sockets"
import { loadSockets } from "node:internal/overrides"
const shared = {}
globalThis.net = loadSockets("net")
export class Test extends DurableObject {
  async run(body) {
    const run = new (async () => {}).constructor("connect", "ctx", "env", "shared", body)
    return run(connect, this.ctx, this.env, shared).then(String, String)
  }
}`

// listenForLines returns the address of a server, and the lines that it gets. The end of a
// connection is the line "EOF".
func listenForLines(t *testing.T) (string, chan string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	lines := make(chan string, 10000)
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			go func() {
				defer c.Close()
				for s := bufio.NewScanner(c); s.Scan(); {
					lines <- s.Text()
				}
				lines <- io.EOF.Error()
			}()
		}
	}()
	return ln.Addr().String(), lines
}

func wantRun(t *testing.T, w *jstest.World, object, body, want string) {
	t.Helper()
	if got := w.Call(object, "run", body); !strings.Contains(got, want) {
		t.Errorf("%s: got %s, want %s", body, got, want)
	}
}

func TestAHyperdriveSecretGrantsNothing(t *testing.T) {
	at, _ := listenForLines(t)
	p := jstest.NewProgram(tcpCode)
	p.Secrets = map[string]string{"DB": "postgres://app:p%40ssword@" + at + "/shop",
		binding.HyperdrivePrefix + "TLS": "postgres://app:other@" + at + "/shop?sslmode=require"}
	for _, name := range []string{"DB", "TLS", "UNSET"} {
		p.Local = append(p.Local, binding.Binding{Kind: binding.Hyperdrive, Name: name})
	}
	w := jstest.NewWith(t, js.Config{}, p)
	for _, name := range []string{"DB", "TLS"} {
		wantRun(t, w, "Test/a", "await env."+name+".connect().opened", "--fetch-allow public,"+at)
	}
	wantRun(t, w, "Test/a", `console.log(env.DB.password, env.DB.connectionString)
		return [env.DB.user, env.DB.password, env.DB.database]`, "app,p@ssword,shop")
	if strings.Contains(w.Log(), "ssword") {
		t.Errorf("the log has the password: %s", w.Log())
	}
	wantRun(t, w, "Test/a", "JSON.stringify(env.UNSET); env.UNSET.host",
		"secret put "+binding.HyperdrivePrefix+"UNSET")
}

func TestASocketBelongsToItsInstance(t *testing.T) {
	at, lines := listenForLines(t)
	w := jstest.NewWith(t, js.Config{LocalSockets: true, Isolates: 1}, jstest.NewProgram(tcpCode))
	open := fmt.Sprintf("const w = shared.w = connect(%q).writable.getWriter();", at)
	wantRun(t, w, "Test/a", open+`await w.write("a\n")`, "undefined")
	wantRun(t, w, "Test/a", `await ctx.storage.transaction(() => shared.w.write("c\n"))`, "undefined")
	wantRun(t, w, "Test/b", `await shared.w.write("b\n")`, "on behalf of a different")
	w.Call("Test/a", "run", "ctx.abort()")
	if got := []string{<-lines, <-lines, <-lines}; !slices.Equal(got, []string{"a", "c", "EOF"}) {
		t.Errorf("the server has got %q", got)
	}
}

func TestAbortEndsASocketWhoseServerDoesNotRead(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	w := jstest.NewWith(t, js.Config{LocalSockets: true}, jstest.NewProgram(tcpCode))
	wantRun(t, w, "Test/a", fmt.Sprintf(`const s = connect(%q), w = s.writable.getWriter()
		await s.opened
		w.write(new Uint8Array(16 << 20)).catch(() => {})
		return Promise.race([w.abort().then(() => s.closed).catch(() => "ended"),
			scheduler.wait(3000)])`, ln.Addr()), "ended")
}

// dialNode returns code that connects the net.Socket s.
func dialNode(at string) string {
	host, port, _ := net.SplitHostPort(at)
	return fmt.Sprintf("const s = net.connect(%s, %q); await new Promise(r => s.on('connect', r));",
		port, host)
}

func TestANodeSocketSendsItsLastWordsBeforeItIsDestroyed(t *testing.T) {
	at, lines := listenForLines(t)
	w := jstest.NewWith(t, js.Config{LocalSockets: true}, jstest.NewProgram(tcpCode))
	for _, method := range []string{"write", "end"} {
		wantRun(t, w, "Test/a", dialNode(at)+"s."+method+`("QUIT\n"); s.destroy()`, "undefined")
		if got := <-lines; got != "QUIT" {
			t.Errorf("after %s, the server has got %q", method, got)
		} else if got := <-lines; got != "EOF" {
			t.Errorf("after %s and QUIT, the server has got %q", method, got)
		}
	}
}

func TestANodeSocketActsAsADuplex(t *testing.T) {
	at, _ := listenForLines(t)
	w := jstest.NewWith(t, js.Config{LocalSockets: true}, jstest.NewProgram(tcpCode))
	for _, c := range [][2]string{
		{`s.end((e) => done(e.message)).on("error", () => {}).destroy(Error("lost"))`, "lost"},
		{`s.end("a", (error) => done(error ?? "sent"))`, "sent"},
		{`const to = new net.Socket(); s.pipe(to); s.unpipe(to).unshift("back")
			done([s.isPaused(), s.read(), to.destroyed])`, "true,back,false"},
		{`new net.Socket({ signal: AbortSignal.abort() }).on("error", (e) => done(e.code))`,
			"ABORT_ERR"},
	} {
		wantRun(t, w, "Test/a",
			dialNode(at)+"return new Promise((done) => { setTimeout(done, 3000);"+c[0]+"})", c[1])
	}
}

func TestAPreviewAvoidsThePortsOfItsParent(t *testing.T) {
	at, _ := listenForLines(t)
	parent := js.New(js.Config{IsOwnPort: func(_ context.Context, to netip.AddrPort) (bool, error) {
		return to.String() == at, nil
	}})
	defer parent.Close()
	w := jstest.NewWith(t, js.Config{LocalSockets: true, Parent: parent}, jstest.NewProgram(tcpCode))
	_, port, _ := net.SplitHostPort(at)
	for _, host := range []string{"127.0.0.1", "0.0.0.0", "[::ffff:127.0.0.1]"} {
		wantRun(t, w, "Test/a", "await connect('"+host+":"+port+"').opened", "a port of Ringfence")
	}
}

// The test has real time, because the sockets are real.
func TestAnOwnerThatIsCutOffWritesToNoSocket(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	at, lines := listenForLines(t)
	source := new(jstest.Source)
	source.Program.Store(jstest.NewProgram(tcpCode))
	rt := js.New(js.Config{Source: source, Isolates: 1, LocalSockets: true,
		Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(rt.Close)
	c := nodetest.Start(t, 3, rt.Class())
	run := func(key, body string) (result string, err error) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		err = c.Client().Object("Test", key).Call(ctx, "run", body, &result)
		return result, err
	}
	open := fmt.Sprintf("const w = connect(%q).writable.getWriter();", at)
	if _, err := run("a", open+`await w.write("first\n"); let n = 0
		const other = connect("`+at+`").writable.getWriter()
		setInterval(() => other.write("old\n"), 20)
		setInterval(() => { ctx.storage.kv.put("n", ++n); w.write(n + "\n") }, 20)`); err != nil {
		t.Fatal(err)
	}
	last := "0" // the newest write of which the server has heard
	read := func(until func(line string) bool) {
		for line := <-lines; !until(line); line = <-lines {
			if line[0] <= '9' {
				last = line
			}
		}
	}
	read(func(line string) bool { return line == "3" })
	old := c.Owner("Test", "a")
	c.Cut(old)
	defer c.Heal(old)
	var stored string
	for err := io.EOF; err != nil; {
		stored, err = run("a", open+`await w.write("new\n"); return ctx.storage.kv.get("n")`)
	}
	read(func(line string) bool { return line == "new" })
	if len(last) > len(stored) || len(last) == len(stored) && last > stored {
		t.Errorf("the server has heard of write %s, but only %s is stored", last, stored)
	}
	run("a", "await scheduler.wait(300);"+open+`await w.write("end\n")`)
	read(func(line string) bool {
		if line == "old" || line[0] <= '9' {
			t.Fatalf("the deposed owner has sent %q", line)
		}
		return line == "end"
	})
}
