package web

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/subscription"
)

// clerk handles no message until it is released. It notes its events.
type clerk struct {
	release func()
	begin   chan struct{}

	mu     sync.Mutex
	events []string
}

func (k *clerk) note(event string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.events = append(k.events, event)
}

func (k *clerk) Message(_ bool, data []byte) (int, string) {
	<-k.begin
	text := strings.TrimSpace(string(data))
	k.note(text)
	if text == "lost" {
		return 1012, ""
	}
	return 0, ""
}

func (k *clerk) Closed(code int, _ string) { k.note(fmt.Sprint(code)) }

// finish releases the clerk, and returns its events.
func (k *clerk) finish() string {
	k.release()
	time.Sleep(time.Minute) // virtual
	k.mu.Lock()
	defer k.mu.Unlock()
	return strings.Join(k.events, " ")
}

// withClerk runs f with a socket to a clerk. The browser reads pings and pongs.
func withClerk(t *testing.T, f func(w *world, k *clerk, c *websocket.Conn)) {
	inWorld(t, 10, func(w *world) {
		k := &clerk{begin: make(chan struct{})}
		k.release = sync.OnceFunc(func() { close(k.begin) })
		defer k.release()
		w.h.open = func(context.Context, actor.ID, subscription.Open,
			func(*subscription.Action)) (events, error) {
			return k, nil
		}
		c, _, err := w.connect("/v1/objects/Desk/a/")
		if err != nil {
			w.t.Fatal(err)
		}
		defer c.CloseNow()
		c.CloseRead(w.t.Context())
		f(w, k, c)
	})
}

func TestPingAndCloseDuringEvent(t *testing.T) {
	withClerk(t, func(w *world, k *clerk, c *websocket.Conn) {
		for i := range 5 {
			w.write(c, websocket.MessageText, fmt.Sprint(i))
			time.Sleep(10 * time.Second)
			ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
			defer cancel()
			if err := c.Ping(ctx); err != nil {
				t.Errorf("behind %d messages: %v", i+1, err)
			}
		}
		if err := c.Close(4000, ""); err != nil {
			t.Error(err)
		}
		if got := k.finish(); got != "0 1 2 3 4 4000" {
			t.Errorf("the object hears %s", got)
		}
	})
}

func TestNoMessageAfterLostOne(t *testing.T) {
	withClerk(t, func(w *world, k *clerk, c *websocket.Conn) {
		for _, text := range []string{"first", "lost", "later"} {
			w.write(c, websocket.MessageText, text)
		}
		time.Sleep(time.Second)
		if got := k.finish(); got != "first lost 1012" {
			t.Errorf("the object hears %s", got)
		}
	})
}

// A browser that sends more than the port reads ahead waits. It stays connected, and loses nothing.
func TestReadingAheadIsBounded(t *testing.T) {
	slowtest.Only(t)
	for _, all := range []int64{maxAllAhead, 2 << 20, 0} {
		withClerk(t, func(w *world, k *clerk, c *websocket.Conn) {
			ahead := &w.h.sockets.ahead
			ahead.most = all
			go func() {
				for i := range 12 {
					w.write(c, websocket.MessageText, fmt.Sprint(i)+strings.Repeat(" ", 900<<10))
				}
			}()
			time.Sleep(pingEvery - time.Second)
			if held := ahead.held.Load(); held > min(all, maxAhead+maxMessage) {
				t.Errorf("%d bytes are read ahead, of %d for all", held, all)
			}
			if got := k.finish(); got != "0 1 2 3 4 5 6 7 8 9 10 11" || ahead.held.Load() != 0 {
				t.Errorf("the object hears %s, and %d bytes stay", got, ahead.held.Load())
			}
		})
	}
}
