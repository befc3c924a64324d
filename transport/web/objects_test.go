package web

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Porch is a class that accepts sockets. It answers with what it is told.
type Porch struct{ s *actor.State }

func newPorch(_ context.Context, s *actor.State) (*Porch, error) { return &Porch{s}, nil }

func (p *Porch) Accept(ctx context.Context, s *actor.Socket, r *actor.SocketRequest) error {
	if r.Query == "private" {
		return actor.Refuse(http.StatusPaymentRequired, "members only")
	}
	if r.Query == "slow" {
		time.Sleep(50 * time.Millisecond) // virtual
	}
	return s.Send(ctx, actor.Message{Text: "hello " + r.Header["X-Name"][0] + r.Path})
}

func (p *Porch) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	if m.Text == "bye" {
		return s.Close(ctx, 4000, "you said so")
	}
	return s.Send(ctx, m)
}

func (p *Porch) Closed(ctx context.Context, _ *actor.Socket, c actor.CloseReason) error {
	all, err := p.s.Sockets(ctx, "")
	if err != nil {
		return err
	}
	return p.s.Broadcast(ctx, "", actor.Message{Text: fmt.Sprintf("%d %s, %d left", c.Code, c.Text,
		len(all))})
}

// TestSocketOfObject drives sockets of a real object.
func TestSocketOfObject(t *testing.T) {
	inWorld(t, 10, func(w *world) {
		const path = "/v1/objects/Porch/a%2Fb/"
		dial := func() *websocket.Conn {
			c, _, err := w.connect(path, "X-Name: ann")
			if err != nil {
				w.t.Fatal(err)
			}
			if got := w.read(c); got != "hello ann/v1/objects/Porch/a/b/" {
				t.Errorf("at first: %q", got)
			}
			return c
		}
		stays, leaves, thrown := dial(), dial(), dial()
		w.write(stays, websocket.MessageBinary, "")
		if kind, b, err := stays.Read(w.t.Context()); kind != websocket.MessageBinary ||
			len(b) > 0 || err != nil {
			t.Errorf("an empty message comes back as %v %q, %v", kind, b, err)
		}
		if err := leaves.Close(1001, "gone"); err != nil {
			t.Error(err)
		}
		if got := w.read(stays); got != "1001 gone, 2 left" {
			t.Errorf("after one has left: %q", got)
		}
		w.read(thrown)
		w.write(thrown, websocket.MessageText, "bye")
		if got := w.read(thrown); got != "4000" {
			t.Errorf("the object's own code: %s", got)
		}
		if got := w.read(stays); got != "4000 you said so, 1 left" {
			t.Errorf("after one was closed: %q", got)
		}
		_ = stays.CloseNow()
		if _, res, _ := w.connect(path + "?private"); res.StatusCode != http.StatusPaymentRequired {
			t.Errorf("refused with %d", res.StatusCode)
		}
		if _, res, _ := w.connect("/v1/objects/Desk/a/"); res.StatusCode != http.StatusNotFound {
			t.Errorf("a class without sockets: %d", res.StatusCode)
		}
	})
}

// TestFloodOfConnects: while many sockets are being opened, an open one is served in good time.
func TestFloodOfConnects(t *testing.T) {
	inWorld(t, 1000, func(w *world) {
		const path = "/v1/objects/Porch/a/"
		c, _, err := w.connect(path, "X-Name: ann")
		if err != nil {
			w.t.Fatal(err)
		}
		w.read(c)
		var flood sync.WaitGroup
		var refused atomic.Int64
		for range 500 {
			flood.Go(func() {
				other, res, err := w.connect(path+"?slow", "X-Name: ben")
				if err == nil {
					_ = other.CloseNow()
				} else {
					refused.Add(1)
					if res == nil ||
						res.StatusCode != http.StatusTooManyRequests {
						w.t.Errorf("a socket of the flood: %v, %v", res, err)
					}
				}
			})
		}
		for i := range 20 {
			time.Sleep(100 * time.Millisecond)
			began := time.Now()
			w.write(c, websocket.MessageBinary, fmt.Sprint(i))
			for got := ""; got != fmt.Sprint(i); got = w.read(c) { // others come and go meanwhile
			}
			if took := time.Since(began); took > 2*time.Second { // 16 of 50 ms, and their ends
				w.t.Errorf("a message took %v", took)
			}
		}
		flood.Wait()
		if refused.Load() == 0 || refused.Load() == 500 {
			t.Errorf("%d of 500 were refused", refused.Load())
		}
	})
}

// TestSocketsStay: browsers say numbers and hear them again, while the nodes behind the port get
// new code and die. Every second browser is quiet meanwhile.
func TestSocketsStay(t *testing.T) {
	slowtest.Only(t)
	inCluster(t, 3, 100, func(w *world) {
		type browser struct {
			*websocket.Conn
			heard chan string // the code at the end
		}
		var all []*browser
		for i := range 12 {
			c, _, err := w.connect(fmt.Sprintf("/v1/objects/Porch/%d/", i), "X-Name: ann")
			if err != nil {
				w.t.Fatal(err)
			}
			w.read(c)
			b := &browser{c, make(chan string, 2)}
			all = append(all, b)
			go func() { // a browser always reads, and answers pings
				for {
					_, text, err := c.Read(w.t.Context())
					if err != nil {
						b.heard <- fmt.Sprint(int(websocket.CloseStatus(err)))
						return
					}
					b.heard <- string(text)
				}
			}()
		}
		// during runs fault, and returns how many loud browsers were cut off.
		during := func(fault func()) (cut int64) {
			var lost atomic.Int64
			var talk sync.WaitGroup
			var over atomic.Bool
			for i, b := range all {
				if b == nil || i%2 == 1 {
					continue
				}
				talk.Go(func() {
					for n := 0; !over.Load(); n++ {
						_ = b.Write(w.t.Context(), websocket.MessageText, []byte(fmt.Sprint(n)))
						if got := <-b.heard; got == "1012" {
							lost.Add(1)
							all[i] = nil
							return
						} else if got != fmt.Sprint(n) {
							w.t.Errorf("browser %d hears %q after it has said %d", i, got, n)
							return
						}
						time.Sleep(10 * time.Millisecond) // virtual, as all times here
					}
				})
			}
			fault()
			over.Store(true)
			talk.Wait()
			for i, b := range all {
				if i%2 == 0 {
					continue
				}
				w.write(b.Conn, websocket.MessageText, "still here")
				if got := <-b.heard; got != "still here" {
					w.t.Errorf("the quiet browser %d was cut off: %s", i, got)
				}
			}
			// The port hears later than the browser that a message was handled.
			time.Sleep(time.Second)
			return lost.Load()
		}
		if n := during(func() {
			for i := range w.cluster.Len() {
				w.cluster.Update(i, classes()...)
			}
		}); n > 0 {
			t.Errorf("%d browsers were cut off by an update", n)
		}
		n := during(func() {
			for i := range w.cluster.Len() {
				w.cluster.Kill(i)
				time.Sleep(2 * time.Second)
				w.cluster.Restart(i)
			}
		})
		t.Logf("%d of 6 loud browsers were cut off by deaths", n)
	})
}
