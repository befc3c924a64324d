//go:build slow

package workerstest

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

func saveLobby(t *testing.T) (dir string) {
	dir = t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "lobby", "main": "w.js",
		"compatibility_date": "2025-06-01",
		"durable_objects": {"bindings": [{"name": "ROOM", "class_name": "Room"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Room"]}],
		"workflows": [{"binding": "JOB", "name": "job", "class_name": "Job"}],
		"queues": {"producers": [{"binding": "Q", "queue": "mail"}],
			"consumers": [{"queue": "mail", "max_batch_size": 2}]}}`,
		"w.js": `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
export class Room extends DurableObject {
  visits = 0
  visit() { console.log("visit", ++this.visits); return this.visits }
  ring() { return this.ctx.storage.setAlarm(Date.now()) }
  alarm() { console.warn("rung") }
  fetch(request) {
    const [client, server] = Object.values(new WebSocketPair())
    if (request.url.endsWith("hibernating")) this.ctx.acceptWebSocket(server)
    else server.accept(), server.addEventListener("message", e => console.log("heard", e.data))
    return new Response(null, { status: 101, webSocket: client })
  }
  webSocketMessage(_, text) { console.log("woken by", text) }
}
export class Job extends WorkflowEntrypoint {
  async run(_, step) { await step.do("a", async () => console.log("stepped")) }
}
export default {
  async fetch(request, env) {
    const room = env.ROOM.getByName("a"), action = new URL(request.url).pathname.slice(1)
    if (action === "visit") return Response.json(await room.visit())
    if (action === "throw") throw new TypeError("thrown")
    if (action === "shout") for (let i = 0; i < 2; i++) console.log("x".repeat(30000))
    if (action === "begin") {
      await Promise.all([room.ring(), env.JOB.create()])
      await env.Q.sendBatch([{ body: 1 }, { body: 2 }])
    }
    if (action === "stateless") {
      const [client, server] = Object.values(new WebSocketPair())
      server.accept(), server.addEventListener("message", e => console.log("passed", e.data))
      return new Response(null, { status: 101, webSocket: client })
    }
    return request.headers.has("Upgrade") ? room.fetch(request) : new Response("ok")
  },
  queue() { console.log("consumed") },
}`})
	return dir
}

func (w *wranglerCLI) startTail(args ...string) *process {
	return w.start(append([]string{"tail"}, args...)...)
}

func (w *wranglerCLI) start(args ...string) *process {
	p := &process{t: w.t, Process: cmdtest.Start(w.t, w.prepare(args...), nil)}
	w.t.Cleanup(func() {
		if w.t.Failed() || testing.Verbose() {
			w.t.Log(p.Process)
		}
	})
	return p
}

func TestWranglerTailsAllKindsOfEvents(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, saveLobby(t), 3)
		c.does("deploy")
		visit := func(want string) {
			t.Helper()
			if _, got, err := fetch(c.All[1], "lobby.test", "/visit"); got != want {
				t.Fatalf("got visit %s, %v; want %s, without a reset", got, err, want)
			}
		}
		visit("1")
		var sockets []*websocket.Conn
		for _, path := range []string{"hibernating", "plain", "stateless"} {
			s, _, err := websocket.Dial(t.Context(), "ws://"+c.All[2].Web+"/"+path, nil)
			check(t, err)
			defer s.CloseNow()
			s.CloseRead(t.Context()) // which answers pings
			sockets = append(sockets, s)
		}
		w := c.openWrangler(t, major,
			c.createToken("ci", "--role", "deployer", "--worker", "lobby"))
		w.refuses("tail", "--ip", "self").says(`cannot filter by --ip`)
		p := w.startTail("--format", "pretty")
		failures := w.startTail("--format", "json", "--status", "error", "--method", "POST")
		p.wait("Connected to lobby")

		visit("2")
		visitHost(t, c.All[2], "lobby.test", "/begin", "/throw")
		for _, s := range sockets {
			check(t, s.Write(t.Context(), websocket.MessageText, []byte("hello")))
		}
		for _, want := range []string{`POST https://lobby.test/visit - Ok`,
			`Room.visit - Ok.*\n  \(log\) visit 2`, `Alarm @ .* - Ok\n  \(warn\) rung`,
			`Queue mail \(2 messages\) - Ok.*\n  \(log\) consumed`,
			`job.run - Ok.*\n  \(log\) stepped`,
			`/throw - Exception Thrown`, `TypeError: thrown`,
			`Room.webSocketMessage - Ok.*\n  \(log\) woken by hello`,
			`heard hello`, `passed hello`} {
			cmdtest.EventuallyWithin(t, time.Minute, want, func() bool {
				return regexp.MustCompile(want).MatchString(p.output())
			})
		}
		failures.until("a failure", func() bool { // this format does not say when it is connected
			visitHost(t, c.All[0], "lobby.test", "/", "/throw")
			return strings.Contains(failures.output(), "\n}")
		})
		var item struct {
			Outcome string
			Event   struct{ Response struct{ Status int } }
		}
		check(t, json.NewDecoder(strings.NewReader(failures.output())).Decode(&item))
		if item.Outcome != "exception" || item.Event.Response.Status != 500 {
			t.Errorf("got %s", failures.output())
		}
		_ = failures.End(os.Interrupt) // the versions differ in their exit codes
		visit("3")

		if strings.Contains(p.output(), "Unknown") || strings.Contains(p.output(), "undefined") {
			t.Error("Wrangler has not understood an event")
		}
		c.does("token", "revoke", "ci")
		if got := p.AwaitLine(t, "The tail has ended: "); !strings.Contains(got, "revoked") {
			t.Errorf("the tail ends with %q", got)
		}
	})
}

// createTail returns the URL of a tail of lobby.
func (c *cluster) createTail(token string, header ...string) string {
	c.t.Helper()
	status, body := c.askAPI(token, "POST", "workers/scripts/lobby/tails", "{}", header...)
	var created struct{ Result struct{ URL string } }
	check(c.t, json.Unmarshal([]byte(body), &created))
	if status != http.StatusOK {
		c.t.Fatalf("got %d %s", status, body)
	}
	return created.Result.URL
}

func dialTail(t *testing.T, url string) *websocket.Conn {
	t.Helper()
	s, _, err := websocket.Dial(t.Context(), url, nil)
	check(t, err)
	s.SetReadLimit(-1)
	t.Cleanup(func() { s.CloseNow() })
	return s
}

// readTail reads until an item has a text.
func readTail(t *testing.T, s *websocket.Conn, limit time.Duration, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	for {
		_, b, err := s.Read(ctx)
		check(t, err)
		if strings.Contains(string(b), text) {
			return
		}
	}
}

func TestAPITailsHoldNothingUp(t *testing.T) {
	log := cmdtest.NewOutput()
	c := startCluster(t, saveLobby(t), 3, true, "slow", func(o *local.Options) {
		check(t, os.Link(filepath.Join(o.TLS, "../../ca.key"), filepath.Join(o.TLS, "ca.key")))
		o.Flags, o.Level, o.Log = append(o.Flags, "--console-host", "localhost"), "debug", log
	})
	c.does("deploy")
	token := c.createToken("ann", "--role", "reader")
	if _, got := c.askAPI(token, "POST", "workers/scripts/lob/tails", "{}"); !strings.Contains(got,
		"not deployed") {
		t.Errorf("a wrong name gets %s", got)
	}
	if url := c.createTail(token, "X-Forwarded-Proto", "https"); !strings.HasPrefix(url, "wss://") {
		t.Errorf("behind a proxy, the URL begins with %.6s", url)
	}
	url := c.createTail(token)
	// Another node takes the ticket, even if the token is new to it.
	port := func(n int) string { return strings.TrimPrefix(c.All[n].Web, "127.0.0.1") }
	stalled := dialTail(t, strings.Replace(url, port(0), port(1), 1))
	dialTail(t, url) // which is never read
	// That is more than the sockets and the nodes hold. No call waits for a reader.
	for range 500 {
		visitHost(t, c.All[2], "lobby.test", "/shout")
	}
	readTail(t, stalled, time.Minute, `"type":"overload"`)

	revoked := dialTail(t, c.createTail(c.createToken("bob", "--role", "reader")))
	c.does("token", "revoke", "bob")
	readTail(t, revoked, 5*time.Second, "revoked")
	_, _, err := revoked.Read(t.Context())
	if websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the tail of a revoked token ends with %v", err)
	}

	reading := dialTail(t, c.createTail(token))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second) // a write may take a minute
	defer cancel()
	check(t, c.All[0].Stop(ctx))
	check(t, ctx.Err())
	readTail(t, reading, time.Minute, "The tail has ended")
	if strings.Contains(log.String(), url[strings.LastIndex(url, "."):]) {
		t.Error("the log has a ticket")
	}
}

func TestAPISearchesATailOverHTTPS(t *testing.T) {
	c := startCluster(t, saveLobby(t), 1, true, "slow", func(o *local.Options) {
		check(t, os.Link(filepath.Join(o.TLS, "../../ca.key"), filepath.Join(o.TLS, "ca.key")))
		o.Flags = append(o.Flags, "--console-host", "localhost",
			"--web-tls", writeSiteCertificate(t))
	})
	c.does("deploy")
	api := strings.Replace(c.findAPI(0), "http", "https", 1)
	token := c.does("token", "create", "ann", "--role", "reader").says("BASE_URL=" + api).out
	client := &http.Client{Transport: &http.Transport{ // the certificate is not for localhost
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	q, err := http.NewRequest("POST", api+"/accounts/0/workers/scripts/lobby/tails",
		strings.NewReader(`{"filters": [{"query": "VISIT 2"}]}`))
	check(t, err)
	q.Header.Set("Authorization", "Bearer "+strings.TrimSpace(token))
	r, err := client.Do(q)
	check(t, err)
	defer r.Body.Close()
	var created struct{ Result struct{ URL string } }
	check(t, json.NewDecoder(io.LimitReader(r.Body, 1<<20)).Decode(&created))
	s, _, err := websocket.Dial(t.Context(), created.Result.URL,
		&websocket.DialOptions{HTTPClient: client})
	check(t, err)
	defer s.CloseNow()
	for range 2 {
		visited, err := client.Get("https://" + c.All[0].Web + "/visit")
		check(t, err)
		check(t, visited.Body.Close())
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, first, err := s.Read(ctx); !strings.Contains(string(first), "visit 2") {
		t.Errorf("the search finds %s, %v", first, err)
	}
}
