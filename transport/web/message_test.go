package web

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// scale is an End that answers each message with its size.
type scale struct{ handshake.Relay }

func (k *scale) Message(_ bool, data []byte) (int, string) {
	k.Send(text(fmt.Sprint(len(data))))
	return 0, ""
}

func (k *scale) Closed(int, string) {}

// withScales runs f with a port whose large messages have so much room. All of it must come back.
func withScales(t *testing.T, room int, f func(w *world)) {
	inWorld(t, 100, func(w *world) {
		w.h.sockets.uploads.account = &fixedAccount{room}
		w.h.Pages = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			handshake.PortOf(r.Context()).Upgrade(rw, r, nil, new(scale))
		})
		f(w)
		time.Sleep(time.Minute) // virtual
		if held := w.countUploads(); held != 0 || w.h.sockets.uploads.account.Room() != room {
			w.t.Errorf("%d bytes stay charged", held)
		}
	})
}

func (w *world) countUploads() (held int) {
	p := &w.h.sockets.uploads
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, u := range p.list {
		held += u.held
	}
	return held
}

// sender is a browser that always reads. It hears messages, and then the code and the reason.
type sender struct {
	*websocket.Conn
	w     *world
	heard chan string
}

func (w *world) openSender() *sender {
	c, _, err := w.connect("/scale")
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = c.CloseNow() })
	s := &sender{c, w, make(chan string, 8)}
	go func() {
		for {
			_, b, err := c.Read(w.t.Context())
			if err != nil {
				e, _ := errors.AsType[websocket.CloseError](err)
				s.heard <- fmt.Sprint(int(e.Code), " ", e.Reason)
				return
			}
			s.heard <- string(b)
		}
	}()
	return s
}

var zeros = make([]byte, transport.MaxWideMessage)

// begin sends the first n bytes of a message in one frame.
func (s *sender) begin(n int) io.WriteCloser {
	m, err := s.Writer(s.w.t.Context(), websocket.MessageBinary)
	if err != nil {
		s.w.t.Fatal(err)
	}
	_, _ = m.Write(zeros[:n]) // a close shows in heard
	return m
}

// trickle sends count pieces of a message, with a pause before each, and ends it.
func trickle(m io.WriteCloser, count int, pause time.Duration) {
	for range count {
		time.Sleep(pause)
		if _, err := m.Write(zeros[:piece]); err != nil {
			return
		}
	}
	_ = m.Close()
}

func (s *sender) hears(want any, within time.Duration) {
	s.w.t.Helper()
	got := "nothing"
	select {
	case got = <-s.heard:
	case <-time.After(within):
	}
	if got != fmt.Sprint(want) {
		s.w.t.Errorf("got %q, want %q", got, fmt.Sprint(want))
	}
}

func TestMessagesUpToTheLimitArriveInOrder(t *testing.T) {
	withScales(t, maxUploads, func(w *world) {
		s := w.openSender()
		sizes := []int{0, firstPiece, maxMessage, maxMessage + 1, transport.MaxWideMessage, 1}
		for _, n := range sizes {
			_ = s.begin(n).Close() // its last frame is empty
		}
		for _, n := range sizes {
			s.hears(n, time.Second)
		}
		_, _ = s.begin(transport.MaxWideMessage).Write(zeros[:64<<10]) // it never ends
		s.hears("1009 cannot accept the message: the limit is 30 MiB; split it", time.Second)
	})
}

func TestLargeMessagesTakeTurns(t *testing.T) {
	withScales(t, 32<<20, func(w *world) {
		var senders sync.WaitGroup
		for range 12 {
			s := w.openSender()
			senders.Go(func() {
				trickle(s.begin(0), 24, 10*time.Millisecond)
				s.hears(6<<20, time.Minute)
			})
		}
		senders.Wait()
	})
}

func TestStalledMessageHoldsWhatItHasSent(t *testing.T) {
	withScales(t, maxUploads, func(w *world) {
		w.openSender().begin(64 << 10)
		s := w.openSender()
		s.begin(2<<20 + 64<<10)
		time.Sleep(time.Second)
		if held := w.countUploads(); held != 2<<20+piece {
			w.t.Errorf("%d bytes are charged", held)
		}
		s.hears("1013 "+slowUpload.Reason, writeTime)
	})
}

func TestReadingAheadReservesInPieces(t *testing.T) {
	withClerk(t, func(w *world, _ *clerk, c *websocket.Conn) {
		w.write(c, websocket.MessageText, "first")
		(&sender{Conn: c, w: w}).begin(10 << 10)
		time.Sleep(time.Second)
		if held := w.h.sockets.ahead.held.Load(); held == 0 || held > 20<<10 {
			w.t.Errorf("%d bytes are reserved", held)
		}
	})
}

// A browser cannot answer pings in the middle of a frame.
func TestSlowUploadIsNoDeadConnection(t *testing.T) {
	withScales(t, maxUploads, func(w *world) {
		c, _, err := w.connect("/scale") // nobody reads it yet, so it sends no pongs
		if err != nil {
			w.t.Fatal(err)
		}
		defer c.CloseNow()
		trickle((&sender{Conn: c, w: w}).begin(0), 12, 10*time.Second)
		if got := w.read(c); got != fmt.Sprint(3<<20) {
			w.t.Error(got)
		}
	})
}

func TestSlowUploadYieldsToOthers(t *testing.T) {
	withScales(t, 32<<20, func(w *world) {
		holder := w.openSender()
		slow := w.openSender()
		quick := w.openSender()
		small := w.openSender()
		go trickle(holder.begin(15<<20), 2, 20*time.Second)
		time.Sleep(time.Second)
		go trickle(slow.begin(2<<20), 20, 2*time.Second) // it gets the only promise
		time.Sleep(3 * time.Second)
		go func() { _ = quick.begin(2 << 20).Close() }()
		_ = small.begin(maxMessage).Close()
		small.hears(maxMessage, time.Second)
		quick.hears(2<<20, patienceTime+closeTime)
		slow.hears("1013 "+slowUpload.Reason, time.Second)
		holder.hears(15<<20+2*piece, time.Minute)
	})
}

func TestMessageWithoutRoomIsRefused(t *testing.T) {
	withScales(t, 4<<20, func(w *world) {
		s := w.openSender()
		go func() { _ = s.begin(3 << 20).Close() }()
		s.hears("1013 "+noMemory.Reason, promiseTime+time.Second)

		s = w.openSender()
		w.write(s.Conn, websocket.MessageText, strings.Repeat("\xff", maxMessage+1))
		s.hears("1007 "+notText.Reason, time.Second)
	})
}

const upgradeRequest = "GET /v1/objects/Desk/a/ HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\n" +
	"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
	"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"

func TestStallWithinRefusedFrameEndsTheSocket(t *testing.T) {
	inHall(t, func(w *world, h *hall) {
		c := w.dial(upgradeRequest)
		time.Sleep(time.Second)
		const header = "\x82\xff\x00\x00\x00\x00\x00\x20\x00\x00\x00\x00\x00\x00" // of 2 MiB
		_, _ = c.Write(append([]byte(header), zeros[:maxMessage+1]...))
		time.Sleep(closeTime + time.Second)
		if got := h.ends(); got != "1009" {
			w.t.Errorf("the object hears %q", got)
		}
	})
}

// The message "crash" ends a socket with 1012, which shows that the object has received it.
func TestMessageThatTheConnectionCutsIsDropped(t *testing.T) {
	const mask = "\x00\x00\x00\x00"
	const first = "\x01\x85" + mask + "crash"
	for name, c := range map[string]struct{ frames, want string }{
		"between frames":  {first, "1006"},
		"within a header": {first + "\x80", "1006"},
		"after a header":  {first + "\x80\x81" + mask, "1006"},
		"after its end":   {first + "\x80\x80" + mask, "1012"},
	} {
		inHall(t, func(w *world, h *hall) {
			conn := w.dial(upgradeRequest)
			time.Sleep(time.Second)
			_, _ = conn.Write([]byte(c.frames))
			time.Sleep(time.Second)
			_ = conn.(interface{ CloseWrite() error }).CloseWrite()

			time.Sleep(closeTime + time.Second)
			if got := h.ends(); got != c.want {
				w.t.Errorf("%s: the object hears %q, want %q", name, got, c.want)
			}
		})
	}
}
