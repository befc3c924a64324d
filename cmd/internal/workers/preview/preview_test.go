//go:build slow

package preview_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/workers/preview"
	_ "github.com/ringfence/ringfence/cmd/workers"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

const secret = "s3cr3t-value"

const code = `import { DurableObject } from "cloudflare:workers"
export class Room extends DurableObject {
  add(n) {
    const { kv, sql } = this.ctx.storage
    kv.put("n", (kv.get("n") ?? 0) + n)
    sql.exec("CREATE TABLE IF NOT EXISTS t (n)")
    if (n) sql.exec("INSERT INTO t VALUES (?)", n)
    console.log("added", n, this.env.KEY)
    return ["WORD", kv.get("n"), sql.exec("SELECT count(*) AS c FROM t").one().c]
  }
  id() { return this.ctx.id.toString() }
  key() { return { key: this.env.KEY } }
  fail() { throw new Error("with " + this.env.KEY) }
  fetch() {
    const [client, server] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(server)
    return new Response(null, { status: 101, webSocket: client })
  }
  webSocketMessage(ws, text) { text === "bye" ? ws.close(4000, "done") : ws.send("WORD " + text) }
}
export class Unbound extends DurableObject { word() { return "WORD" } }
export default {
  async fetch(request, env) {
    const { pathname, search } = new URL(request.url)
    if (pathname === "/ws") return env.ROOM.getByName("a").fetch(request)
    if (pathname === "/fail") throw new Error("with " + env.KEY)
    if (pathname === "/large") return new Response("é".repeat(1 << 20))
    if (pathname === "/away") return Response.redirect("http://localhost/fail", 302)
    if (pathname === "/by") {
      return Response.json(await env.ROOM.get(env.ROOM.idFromString(search.slice(1))).add(0))
    }
    console.log("from the Worker")
    return new Response([request.method, request.headers.get("x"), await request.text(),
      env.KEY.length].join())
  },
}`

func upload(word string) *deploy.Upload {
	classes := []string{"Room", "Unbound"}
	return &deploy.Upload{Worker: "chat", Code: []byte(strings.ReplaceAll(code, "WORD", word)),
		Bindings: map[string]string{"ROOM": "Room"}, Exports: program.Exports{Classes: classes},
		Migrations: []plan.Migration{{Tag: "v1", New: classes}}}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rig is a node with TLS, on which the code is deployed with the word "old".
type rig struct {
	*preview.Previewer
	t    *testing.T
	node *node.Node
	dir  string
	stop func() // as the node does when it ends
}

func newRig(t *testing.T, lifetime time.Duration) *rig {
	t.Parallel()
	ca, certs, data := filepath.Join(t.TempDir(), "ca"), filepath.Join(t.TempDir(), "n"),
		t.TempDir()
	check(t, secure.NewAuthority(ca, "test", time.Hour))
	var id secure.Identity
	id.Role, id.Name = tcp.RoleNode, "n"
	check(t, secure.Issue(ca, certs, id, time.Hour))
	quiet := slog.New(slog.DiscardHandler)
	engine := hook.Workers.Start(hook.Config{Logger: quiet})
	t.Cleanup(engine.Close)
	cfg := node.Config{Data: data, Listen: "127.0.0.1:0", TLS: certs, Shards: 2, Logger: quiet}
	wiring.ConfigOf(&cfg).Workers = engine.Follower()
	n, err := node.New(cfg, engine.Classes()...)
	check(t, err)
	var nodes, previews sync.WaitGroup
	nodes.Go(func() { _ = n.Run(t.Context()) })
	t.Cleanup(nodes.Wait)
	<-n.Serving()
	_, err = deploy.Deploy(t.Context(), n.Client(), upload("old"),
		deploy.Options{Secrets: map[string]string{"KEY": secret}})
	check(t, err)

	ctx, cancel := context.WithCancel(t.Context())
	r := &rig{Previewer: preview.New(), t: t, node: n, dir: filepath.Join(data, "preview"),
		stop: func() { cancel(); previews.Wait() }}
	t.Cleanup(r.stop)
	check(t, os.MkdirAll(filepath.Join(r.dir, "of a killed process"), 0o700))
	previews.Go(func() {
		r.Run(ctx, preview.Config{Dir: r.dir, Secrets: engine.Follower().Secrets, Logger: quiet,
			From: overlay.Config{Servers: []string{n.Addr()}, TLS: certs}, Lifetime: lifetime,
			Engine: func(log *slog.Logger) hook.Process {
				return hook.Workers.Start(hook.Config{Logger: log, ShowErrors: true})
			}})
	})
	return r
}

func (r *rig) start(word string) *deploy.PreviewInfo {
	r.t.Helper()
	info, err := r.Start(r.t.Context(), upload(word))
	check(r.t, err)
	return info
}

func (r *rig) real(method, arg string) string {
	r.t.Helper()
	out, err := r.node.Client().CallJSON(r.t.Context(), "Room", "a", method, []byte(arg))
	check(r.t, err)
	return string(out)
}

func (r *rig) call(class, method, arg string) string {
	r.t.Helper()
	out, err := r.Call(r.t.Context(), class, "a", method, json.RawMessage(arg))
	check(r.t, err)
	return string(out)
}

func (r *rig) get(path string) *deploy.PreviewResponse {
	r.t.Helper()
	out, err := r.Fetch(r.t.Context(), deploy.PreviewRequest{Path: path})
	check(r.t, err)
	return out
}

func (r *rig) is(got, want string) {
	r.t.Helper()
	if got != want {
		r.t.Fatalf("got %.200s, want %s", got, want)
	}
}

func (r *rig) await(kind, text string) deploy.PreviewEvent {
	r.t.Helper()
	for limit := time.Now().Add(time.Minute); time.Now().Before(limit); {
		for _, e := range r.Events(0) {
			if e.Kind == kind && strings.Contains(e.Text, text) {
				return e
			}
		}
		time.Sleep(5 * time.Millisecond)
	}
	r.t.Fatalf("no event %s with %q in %+v", kind, text, r.Events(0))
	panic("not reached")
}

func (r *rig) isGone() {
	r.t.Helper()
	_, err := r.Call(r.t.Context(), "Room", "a", "add", nil)
	_, dirErr := os.Stat(r.dir)
	if r.Info() != nil || !errors.Is(err, deploy.ErrNoPreview) || !os.IsNotExist(dirErr) {
		r.t.Fatalf("the preview is left: %+v, %v, %v", r.Info(), err, dirErr)
	}
}

func TestPreviewWorksOnCopies(t *testing.T) {
	r := newRig(t, 0)
	r.is(r.real("add", "5"), `["old",5,1]`)
	first := r.start("new")
	if !slices.Equal(first.Classes, []string{"Room", "Unbound"}) {
		t.Errorf("the classes are %q", first.Classes)
	}
	if st, err := os.Stat(r.dir); err != nil || st.Mode().Perm() != 0o700 {
		t.Errorf("others may read the copies: %v, %v", st, err)
	}
	r.is(r.call("Room", "add", "2"), `["new",7,2]`)
	r.is(r.call("Unbound", "word", ""), `"new"`)
	r.is(r.get("/by?"+strings.Trim(r.real("id", ""), `"`)).Body, `["new",7,2]`)
	r.is(r.real("add", "0"), `["old",5,1]`)

	if second := r.start("newer"); !second.Ends.Equal(first.Ends) {
		t.Errorf("an update has moved the end from %v to %v", first.Ends, second.Ends)
	}
	r.is(r.call("Room", "add", "1"), `["newer",8,3]`)
	bad := upload("bad")
	bad.Code = append(bad.Code, `; throw new Error("at the top")`...)
	if _, err := r.Start(t.Context(), bad); err == nil || !strings.Contains(err.Error(),
		"the top") {
		t.Errorf("code that throws: %v", err)
	}
	r.is(r.call("Room", "add", "0"), `["newer",8,3]`)

	r.Stop()
	r.isGone()
	r.await(deploy.PreviewEnd, "stopped")
	r.is(r.real("add", "0"), `["old",5,1]`)
	if _, err := r.Start(t.Context(), bad); err == nil {
		t.Error("code that throws has started")
	}
	r.isGone()
	r.start("again")
	r.is(r.call("Room", "add", "0"), `["again",5,1]`)

	r.stop()
	r.isGone()
	if _, err := r.Start(t.Context(), upload("late")); err == nil {
		t.Error("a preview has started after the end of its node")
	}
}

func TestPreviewShowsRequestsAndLogsWithoutSecrets(t *testing.T) {
	r := newRig(t, 0)
	r.start("new")
	got, err := r.Fetch(t.Context(), deploy.PreviewRequest{Method: "post", Path: "/?a b",
		Headers: [][2]string{{"X", "y"}}, Body: "text"})
	check(t, err)
	r.is(got.Body, "POST,y,text,12")
	r.await(deploy.PreviewLog, "from the Worker")
	r.call("Room", "add", "1")
	r.is(r.await(deploy.PreviewLog, "added 1 [secret KEY]").Object, "Room/a")
	if large := r.get("/large"); !large.Cut || large.Binary || len(large.Body) != 1<<20 {
		t.Errorf("a large body: cut %v, binary %v, %d bytes", large.Cut, large.Binary,
			len(large.Body))
	}
	if status := r.get("/away").Status; status != 302 {
		t.Errorf("a redirect has the status %d", status)
	}
	for _, path := range []string{"rooms", "@example.invalid/", "/%zz"} {
		if _, err := r.Fetch(t.Context(), deploy.PreviewRequest{Path: path}); err == nil {
			t.Errorf("%q counts as a path", path)
		}
	}

	r.is(r.call("Room", "key", "null"), `{"key":"[secret KEY]"}`)
	page := r.get("/fail")
	r.await(deploy.PreviewError, "with [secret KEY]")
	_, err = r.Call(t.Context(), "Room", "a", "fail", nil)
	if err == nil || page.Status != 500 {
		t.Fatalf("failures: %v, status %d", err, page.Status)
	}
	shown, _ := json.Marshal([]any{page, err.Error(), r.Events(0)})
	if strings.Contains(string(shown), secret) {
		t.Errorf("the secret shows: %s", shown)
	}
	t.Logf("%s", shown)
}

func TestPreviewHasSockets(t *testing.T) {
	r := newRig(t, 0)
	r.start("new")
	if _, err := r.Open(t.Context(), "/"); err == nil || !strings.Contains(err.Error(), "200") {
		t.Errorf("a path without sockets: %v", err)
	}
	var sockets [3]int
	for i := range sockets {
		var err error
		sockets[i], err = r.Open(t.Context(), "/ws")
		check(t, err)
	}
	check(t, r.Send(sockets[0], "hello"))
	if e := r.await(deploy.PreviewMessage, "new hello"); e.Socket != sockets[0] {
		t.Errorf("the message is from socket %d", e.Socket)
	}
	r.start("newer")
	check(t, r.Send(sockets[0], "hello"))
	r.await(deploy.PreviewMessage, "newer hello")
	check(t, r.Send(sockets[0], "bye"))
	r.await(deploy.PreviewClose, "4000 done")
	if r.Send(sockets[0], "late") == nil {
		t.Error("a closed socket takes a message")
	}
	r.CloseSocket(sockets[1])
	r.await(deploy.PreviewClose, "1000")
	r.Stop() // with one that is open
	r.isGone()
}

func TestPreviewEndsAfterItsTime(t *testing.T) {
	r := newRig(t, 3*time.Second)
	// On a slow machine the time is over during the start.
	if _, err := r.Start(t.Context(), upload("new")); err == nil {
		r.await(deploy.PreviewEnd, "time is over")
	} else {
		r.Stop()
		if !strings.Contains(err.Error(), "time is over") {
			t.Fatal(err)
		}
	}
	r.isGone()
}

func TestLoadErrorNamesNoNode(t *testing.T) {
	r := newRig(t, 0)
	u := upload("new")
	u.Code = append(u.Code, `; throw new Error("at the top")`...)
	_, err := r.Start(t.Context(), u)
	const want = "cannot load the Worker chat: Error: at the top"
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v", err)
	}
}
