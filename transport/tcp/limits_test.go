package tcp

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// pipeConn returns a running connection whose peer is the test, in a bubble with its own clock.
func pipeConn(p transport.Purpose) (peer net.Conn, c *Conn, h *echo) {
	peer, nc := net.Pipe()
	h = &echo{closed: make(chan error, 1)}
	c = newConn(nc, bufio.NewReaderSize(nc, 64<<10), p, Peer{}, nil, h)
	return peer, c, h
}

// drip writes one byte each second until the other side closes the connection.
func drip(peer net.Conn, b []byte) {
	for i := range b {
		if _, err := peer.Write(b[i : i+1]); err != nil {
			return
		}
		time.Sleep(time.Second) // in the bubble's time
	}
}

// TestByteASecondIsCutOff: a peer that sends a frame at one byte each second is cut off when the
// frame's time is over, both in the handshake and after it.
func TestByteASecondIsCutOff(t *testing.T) {
	t.Run("frame", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			peer, c, h := pipeConn(transport.PurposeCalls)
			go c.run()
			time.Sleep(time.Hour) // a connection may wait for ever for a frame to begin
			begin := time.Now()
			var wg sync.WaitGroup
			wg.Go(func() {
				drip(peer, transport.AppendFrame(nil, transport.Header{Kind: transport.KindCall},
					make([]byte, 100)))
			})
			if err := <-h.closed; !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Error(err)
			}
			if d := time.Since(begin); d != defaultTimes.frame || h.frames.Load() != 0 {
				t.Errorf("cut off after %v, with %d frames", d, h.frames.Load())
			}
			wg.Wait()
		})
	})
	t.Run("handshake", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			peer, nc := net.Pipe()
			s := NewServer(ServerConfig{Logger: slog.New(slog.DiscardHandler)})
			hello := transport.Hello{MinVersion: 1, MaxVersion: 1, Purpose: 1}
			begin := time.Now()
			var wg sync.WaitGroup
			wg.Go(func() {
				drip(peer, transport.AppendFrame(nil, transport.Header{Kind: transport.KindHello},
					transport.AppendHello(nil, &hello)))
			})
			s.serve(nc, "")
			d := time.Since(begin)
			_ = nc.Close()
			wg.Wait()
			if d != handshakeTime || s.Stats().Garbage != 1 {
				t.Errorf("cut off after %v, %+v", d, s.Stats())
			}
		})
	})
}

// TestNeverReadingPeerIsCutOff: the write deadline ends the connection, and senders that wait for
// room get the error.
func TestNeverReadingPeerIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, c, h := pipeConn(transport.PurposeRaft)
		defer peer.Close()
		go c.run()
		begin := time.Now()
		body := make([]byte, 1<<20)
		var err error
		for sent := 0; err == nil && sent < 100; sent++ {
			err = c.Send(context.Background(), transport.Header{Kind: transport.KindRaft},
				func(b []byte) []byte { return append(b, body...) })
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(begin) != defaultTimes.write {
			t.Errorf("after %v: %v", time.Since(begin), err)
		}
		<-h.closed
	})
}

// TestSlowReaderStays: a peer that reads slowly but steadily keeps its connection, its frames and
// their order, and the buffer stays within its limit.
func TestSlowReaderStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, c, h := pipeConn(transport.PurposeRaft)
		go c.run()
		const frames, size = 200, 64 << 10
		go func() {
			body := make([]byte, size)
			for i := range frames {
				if err := c.Send(context.Background(), transport.Header{Kind: transport.KindRaft,
					ID: uint64(i)},
					func(b []byte) []byte { return append(b, body...) }); err != nil {
					t.Error(err)
					return
				}
				c.mu.Lock()
				if len(c.buf) > sendBuffer+size+transport.HeaderSize {
					t.Errorf("%d bytes wait", len(c.buf))
				}
				c.mu.Unlock()
			}
		}()
		begin := time.Now()
		br := bufio.NewReaderSize(peer, size)
		for i := range frames {
			time.Sleep(time.Second)
			hd, _, err := transport.ReadFrame(br, func(transport.Kind) int { return size }, nil)
			if err != nil || hd.ID != uint64(i) {
				t.Fatalf("frame %d: %+v, %v", i, hd, err)
			}
		}
		if d := time.Since(begin); d < 10*defaultTimes.write || c.Err() != nil {
			t.Errorf("after %v: %v", d, c.Err())
		}
		c.Close()
		<-h.closed
	})
}

func TestIdleTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, c, h := pipeConn(transport.PurposeCalls)
		c.times.idle = time.Minute
		go c.run()
		go func() { _, _ = io.Copy(io.Discard, peer) }()
		one := transport.AppendFrame(nil, transport.Header{Kind: transport.KindCall}, []byte("x"))
		for range 5 { // each frame begins a new minute
			time.Sleep(59 * time.Second)
			if _, err := peer.Write(one); err != nil {
				t.Fatal(err)
			}
		}
		last := time.Now()
		if err := <-h.closed; !errors.Is(err, ErrIdle) || !strings.Contains(err.Error(), "1m0s") {
			t.Error(err)
		}
		if d := time.Since(last); d != time.Minute+goTime || h.frames.Load() != 5 {
			t.Errorf("closed %v after the last of %d frames", d, h.frames.Load())
		}
		_ = peer.Close()
	})
}

// TestIdleTimeoutIsForCalls: connections of clients get the server's idle timeout, but never those
// between nodes. TestIdleTimeout shows what it does.
func TestIdleTimeoutIsForCalls(t *testing.T) {
	t.Parallel()
	conns := make(chan *Conn, 1)
	addr, _, _ := serveWith(t, ServerConfig{IdleTimeout: time.Hour,
		Handler: func(c *Conn) Handler {
			conns <- c
			return &echo{}
		}})
	for _, p := range []transport.Purpose{transport.PurposeRaft, transport.PurposeBulk} {
		dial(t, addr, p, &echo{})
		if c := <-conns; c.times.idle != 0 {
			t.Errorf("purpose %d: %v", p, c.times.idle)
		}
	}
	dial(t, addr, transport.PurposeCalls, &echo{})
	if c := <-conns; c.times.idle != time.Hour {
		t.Errorf("calls: %v", c.times.idle)
	}
}

func TestConnectionLimits(t *testing.T) {
	for what, c := range map[string]struct {
		cfg  ServerConfig
		text string
	}{
		"from one address": {ServerConfig{MaxConnsPerIP: 2},
			"2 connections from 127.0.0.1, the limit for one address"},
		"in all": {ServerConfig{MaxConns: 2}, "its limit of 2 connections"},
	} {
		t.Run(what, func(t *testing.T) {
			addr, _, s := serveWith(t, c.cfg)
			first := dial(t, addr, transport.PurposeCalls, &echo{})
			dial(t, addr, transport.PurposeCalls, &echo{})
			_, err := Dial(context.Background(), addr,
				transport.Hello{Purpose: transport.PurposeCalls}, DialOptions{Handler: &echo{}})
			var refused *RefusedError
			if !errors.As(err, &refused) || !strings.Contains(refused.Error(), c.text) {
				t.Fatalf("a third connection: %v", err)
			}
			eventually(t, "the counts", func() bool {
				st := s.Stats()
				return st.Open == 2 && st.Full == 1 && st.Accepted == 2
			})
			first.Close()
			eventually(t, "room for another", func() bool { return s.Stats().Open == 1 })
			dial(t, addr, transport.PurposeCalls, &echo{})
		})
	}
}

// TestLimitsLeaveRoomForMembers: callers that take all connections do not lock out nodes.
func TestLimitsLeaveRoomForMembers(t *testing.T) {
	addr, _, _ := serveWith(t, ServerConfig{MaxConns: 2})
	for range 2 {
		dial(t, addr, transport.PurposeCalls, &echo{})
	}
	for _, hello := range []transport.Hello{{Purpose: transport.PurposeCalls, Node: 2},
		{Purpose: transport.PurposeRaft, Node: 2}, {Purpose: transport.PurposeBulk, Node: 2}} {
		c, err := Dial(t.Context(), addr, hello, DialOptions{Handler: &echo{}})
		if err != nil {
			t.Fatalf("a node connects for purpose %d: %v", hello.Purpose, err)
		}
		defer c.Close()
	}
	for _, p := range []transport.Purpose{transport.PurposeCalls, transport.PurposeSockets} {
		if _, err := Dial(t.Context(), addr, transport.Hello{Purpose: p},
			DialOptions{Handler: &echo{}}); err == nil {
			t.Errorf("a third caller was let in for purpose %d", p)
		}
	}
}

// TestGatewaysHaveLimits: what bounds callers also bounds gateways, which are callers.
func TestGatewaysHaveLimits(t *testing.T) {
	conns := make(chan *Conn, 1)
	addr, _, _ := serveWith(t, ServerConfig{Handler: func(c *Conn) Handler {
		conns <- c
		return &echo{}
	}})
	dial(t, addr, transport.PurposeSockets, &echo{})
	if c := <-conns; c.times.idle != IdleTimeout || c.large == nil {
		t.Errorf("idle for %v, a budget for large bodies: %v", c.times.idle, c.large != nil)
	}
}

// TestLargeBodiesShareABudget: if a caller announces a large body and does not send it, only other
// large bodies wait, until that caller is cut off.
func TestLargeBodiesShareABudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := newBudget(2 << 20)
		frame := transport.AppendFrame(nil, transport.Header{Kind: transport.KindCall},
			make([]byte, 2<<20-100))
		small := transport.AppendFrame(nil, transport.Header{Kind: transport.KindCall}, []byte("x"))
		slow, a, ha := pipeConn(transport.PurposeCalls)
		quick, b, hb := pipeConn(transport.PurposeCalls)
		a.large, b.large = shared, shared
		for _, c := range []*Conn{a, b} {
			go c.run()
		}
		go func() { _, _ = io.Copy(io.Discard, quick) }() // reads the answers
		began := time.Now()
		_, _ = slow.Write(frame[:100<<10])
		synctest.Wait()
		for _, f := range [][]byte{small, frame} {
			if _, err := quick.Write(f); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if d, want := time.Since(began), map[bool]time.Duration{true: 0,
				false: defaultTimes.frame}[len(f) == len(small)]; d != want {
				t.Errorf("a frame of %d bytes was taken after %v, want %v", len(f), d, want)
			}
		}
		if err := <-ha.closed; err == nil || hb.frames.Load() != 2 || len(shared.pieces) != 0 {
			t.Errorf("the slow one ended with %v; the other one sent %d frames; %d pieces are still taken",
				err, hb.frames.Load(), len(shared.pieces))
		}
		b.Close()
		_, _ = slow.Close(), quick.Close()
		<-hb.closed
	})
}

// TestUnknownKind: a frame of a later version is answered, whatever the connection is for, and the
// connection continues.
func TestUnknownKind(t *testing.T) {
	addr, _ := serve(t)
	for _, p := range []transport.Purpose{transport.PurposeCalls, transport.PurposeRaft,
		transport.PurposeBulk} {
		nc, br := shake(t, addr, p)
		for i := range 2 {
			if _, err := nc.Write(transport.AppendFrame(nil,
				transport.Header{Kind: 77, ID: uint64(i)}, []byte("from the future"))); err != nil {
				t.Fatal(err)
			}
			h, body, err := transport.ReadFrame(br, func(transport.Kind) int {
				return 1 << 10
			}, nil)
			if err != nil || h.Kind != transport.KindError || h.ID != uint64(i) {
				t.Fatalf("purpose %d, frame %d: %+v, %v", p, i, h, err)
			}
			var e transport.ErrorBody
			if err := transport.DecodeError(body, &e); err != nil || e.Message != "unknown kind" {
				t.Fatalf("%+v, %v", e, err)
			}
		}
		_ = nc.Close()
	}
}

// shake returns a plain socket after its handshake.
func shake(t *testing.T, addr string, p transport.Purpose) (net.Conn, *bufio.Reader) {
	t.Helper()
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	hello := transport.Hello{MinVersion: 1, MaxVersion: 1, Purpose: p, Cluster: myCluster}
	if _, err := nc.Write(transport.AppendFrame(nil, transport.Header{Kind: transport.KindHello},
		transport.AppendHello(nil, &hello))); err != nil {
		t.Fatal(err)
	}
	br := bufio.NewReader(nc)
	if h, _, err := transport.ReadFrame(br, helloOnly(transport.KindHelloReply), nil); err != nil ||
		h.Kind != transport.KindHelloReply {
		t.Fatal(h, err)
	}
	return nc, br
}

// TestOversizeIsRefusedAtTheHeader: the header alone ends the connection, before any of the body
// arrives or memory is allocated for it.
func TestOversizeIsRefusedAtTheHeader(t *testing.T) {
	head := func(k transport.Kind, n int) []byte {
		b := transport.AppendHeader(nil, transport.Header{Kind: k})
		binary.LittleEndian.PutUint32(b, uint32(n))
		return b
	}
	for _, c := range []struct {
		p transport.Purpose
		k transport.Kind
		n int
	}{
		{transport.PurposeCalls, transport.KindCall, transport.MaxCallBody + 1},
		{transport.PurposeCalls, transport.KindRaft, 1},
		{transport.PurposeRaft, transport.KindRaft, transport.MaxRaftBody + 1},
		{transport.PurposeBulk, transport.KindChunk, transport.MaxBulkBody + 1},
		{transport.PurposeBulk, transport.KindError, transport.MaxHelloBody + 1},
	} {
		peer, conn, h := pipeConn(c.p)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		go conn.run()
		if _, err := peer.Write(head(c.k, c.n)); err != nil {
			t.Fatal(err)
		}
		err := <-h.closed
		runtime.ReadMemStats(&after)
		if !errors.Is(err, transport.ErrFrameTooLong) {
			t.Errorf("kind %d with %d bytes for purpose %d: %v", c.k, c.n, c.p, err)
		}
		if n := after.TotalAlloc - before.TotalAlloc; n > 256<<10 {
			t.Errorf("%d bytes allocated", n)
		}
	}
	peer, nc := net.Pipe()
	go func() { _, _ = peer.Write(head(transport.KindHello, transport.MaxHelloBody+1)) }()
	if _, err := NewServer(ServerConfig{}).handshake(nc,
		""); !errors.Is(err, transport.ErrFrameTooLong) {
		t.Errorf("in the handshake: %v", err)
	}
}

// TestStrangersAreNamed: a peer with another protocol causes a warning that names the protocol, but
// not for each connection.
func TestStrangersAreNamed(t *testing.T) {
	var log bytes.Buffer
	// Only one goroutine uses it.
	s := NewServer(ServerConfig{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	for _, c := range []struct{ send, want string }{
		{"GET / HTTP/1.1\r\n\r\n", "this is HTTP"},
		{"\x16\x03\x01\x02\x00\x01", "this is TLS"},
		{"\x00\x01", ""}, // too short to recognise anything
	} {
		for i := range 3 {
			log.Reset()
			if i == 0 {
				s.warn = time.Time{}
			}
			peer, nc := net.Pipe()
			var wg sync.WaitGroup
			wg.Go(func() {
				_, _ = io.WriteString(peer, c.send)
				_ = peer.Close()
			})
			s.serve(nc, "")
			_ = nc.Close()
			wg.Wait()
			if got := log.String(); (i == 0 &&
				c.want != "") != strings.Contains(got, "level=WARN") ||
				!strings.Contains(got, c.want) && i == 0 {
				t.Errorf("%q, time %d: %s", c.send, i, got)
			}
		}
	}
	if st := s.Stats(); st.Garbage != 9 {
		t.Errorf("%+v", st)
	}
}

// TestVersionOfBoth: two peers use the highest version that both know.
func TestVersionOfBoth(t *testing.T) {
	s := NewServer(ServerConfig{Handshake: func(transport.Hello) transport.HelloReply {
		return transport.HelloReply{}
	}})
	for highest, want := range map[uint8]uint8{MinVersion: MinVersion, MaxVersion: MaxVersion,
		MaxVersion + 5: MaxVersion} {
		if r := s.decide(transport.Hello{MinVersion: MinVersion, MaxVersion: highest, Purpose: 1},
			Principal{}); r.Error != "" || r.Version != want {
			t.Errorf("a peer that speaks up to %d: %+v", highest, r)
		}
	}
	addr, _ := serve(t)
	c, err := Dial(context.Background(), addr, transport.Hello{Purpose: transport.PurposeCalls},
		DialOptions{Handler: &echo{}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if v := c.Peer().Version; v != MaxVersion {
		t.Errorf("a connection of this build with itself has version %d", v)
	}
}

// TestVersionsBeforeTheHook: a peer of another version is refused before the rest of its Hello is
// used.
func TestVersionsBeforeTheHook(t *testing.T) {
	s := NewServer(ServerConfig{Handshake: func(transport.Hello) transport.HelloReply {
		t.Error("the hook was asked")
		return transport.HelloReply{}
	}})
	for _, h := range []transport.Hello{{MinVersion: MaxVersion + 1, MaxVersion: 9, Purpose: 1},
		{MinVersion: 0, MaxVersion: 0, Purpose: 1}, {MinVersion: 1, MaxVersion: 1, Purpose: 5}} {
		if r := s.decide(h, Principal{}); !strings.Contains(r.Error, "run versions that overlap") {
			t.Errorf("%+v: %+v", h, r)
		}
	}
}
