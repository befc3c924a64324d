//go:build slow

package serve

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

//go:embed testdata/sockets.js
var socketsCode string

// site is testdata/sockets.js on a cluster in virtual time, with a gateway outside of all nodes.
type site struct {
	*nodetest.Cluster
	t       *testing.T
	source  jstest.Source
	objects *js.Runtime
	gateway *gateway.Gateway // of the objects, on the first node

	authorize atomic.Pointer[func(actor.Access) error]
}

func inSite(t *testing.T, nodes int, f func(s *site)) { inSiteWith(t, nodes, js.Config{}, f) }

// inSiteWith takes the configuration of the objects' runtime.
func inSiteWith(t *testing.T, nodes int, cfg js.Config, f func(s *site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t}
		s.source.Program.Store(jstest.NewProgram(socketsCode))
		cfg.Source, cfg.Logger = &s.source, slog.New(slog.DiscardHandler)
		cfg.Dial = func(ctx context.Context, id actor.ID,
			r subscription.Open) (handshake.End, *subscription.Opened, error) {
			return s.gateway.Dial(ctx, id, r)
		}
		s.objects = js.New(cfg)
		t.Cleanup(s.objects.Close)
		s.Cluster = nodetest.StartApp(t, nodes, s)
		s.gateway = gateway.New(s.Node(0).Client())
		f(s)
	})
}

func (s *site) Hosted() ([]actor.Class, func(context.Context, actor.Access) error) {
	return []actor.Class{s.objects.Class()}, func(_ context.Context, a actor.Access) error {
		if authorize := s.authorize.Load(); authorize != nil {
			return (*authorize)(a)
		}
		return nil
	}
}

func (s *site) ServeWeb(ctx context.Context, ln net.Listener, c *client.Client,
	log *slog.Logger) error {
	rt := js.New(js.Config{Source: &s.source, Logger: log,
		Objects: func(id actor.ID) actor.Ref { return c.Object(id.Class, id.Key) }})
	defer rt.Close()
	pages := New(Config{Runtime: rt, Logger: log, ShowErrors: true,
		Pick: func(*http.Request) *program.Program { return s.source.Program.Load() }})
	h, err := web.NewHandler(web.Config{Client: c, Pages: pages, Open: true})
	if err != nil {
		return err
	}
	return web.Serve(ctx, ln, nil, h, time.Second, log)
}

// deploy switches to the next version.
func (s *site) deploy() {
	code := strings.Replace(socketsCode, "version = 1", "version = 2", 1)
	s.source.Program.Store(jstest.NewProgram(code))
}

func (s *site) want(what, got, want string) {
	s.t.Helper()
	if got != want {
		s.t.Errorf("%s:\n got %.300s\nwant %.300s", what, got, want)
	}
}

func describe(res *http.Response) string {
	body, _ := io.ReadAll(res.Body)
	return fmt.Sprint(res.StatusCode, " ", strings.TrimSpace(string(body)))
}

// get returns the status and the body.
func (s *site) get(path string) string {
	s.t.Helper()
	res, err := s.Web().Get("http://site" + path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	return describe(res)
}

// wantNotes checks what a room has noted, once all that is under way has arrived.
func (s *site) wantNotes(room string, notes ...string) {
	s.t.Helper()
	time.Sleep(time.Second) // virtual
	s.want("notes of "+room, s.get("/notes/"+room), `200 ["`+strings.Join(notes, `","`)+`"]`)
}

// refusal returns the status and the body with which an upgrade is refused.
func (s *site) refusal(path string) string {
	s.t.Helper()
	c, res, err := websocket.Dial(s.t.Context(), "ws://site"+path,
		&websocket.DialOptions{HTTPClient: s.Web()})
	if err == nil {
		_ = c.CloseNow()
		return "an upgrade"
	} else if res == nil {
		s.t.Fatal(err)
	}
	return describe(res)
}

// browser has a WebSocket, and always reads it.
type browser struct {
	*websocket.Conn
	s        *site
	header   http.Header
	received chan string
}

func (s *site) open(path string, protocols ...string) *browser {
	s.t.Helper()
	c, res, err := websocket.Dial(s.t.Context(), "ws://site"+path,
		&websocket.DialOptions{HTTPClient: s.Web(), Subprotocols: protocols})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = c.CloseNow() })
	c.SetReadLimit(-1)
	b := &browser{c, s, res.Header, make(chan string, 16)}
	go func() {
		for {
			kind, data, err := c.Read(context.Background())
			switch {
			case err != nil:
				b.received <- fmt.Sprint("closed ", int(websocket.CloseStatus(err)))
				return
			case kind == websocket.MessageBinary || len(data) > 200:
				b.received <- fmt.Sprint(len(data), " bytes")
			default:
				b.received <- string(data)
			}
		}
	}()
	return b
}

func (b *browser) send(text string) {
	b.s.t.Helper()
	if err := b.Write(b.s.t.Context(), websocket.MessageText, []byte(text)); err != nil {
		b.s.t.Fatal(err)
	}
}

// hears checks the next messages. "nothing" stands for half a minute without one.
func (b *browser) hears(messages ...string) {
	b.s.t.Helper()
	for _, want := range messages {
		got := "nothing"
		select {
		case got = <-b.received:
		case <-time.After(30 * time.Second):
		}
		b.s.want("message", got, want)
	}
}

func (b *browser) asks(command string, answers ...string) {
	b.s.t.Helper()
	b.send(command)
	b.hears(answers...)
}
