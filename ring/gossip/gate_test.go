package gossip

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// newPlain returns a transport, and a function that connects to it.
func newPlain(t *testing.T, log slog.Handler) (g *gated, connect func() net.Conn) {
	t.Helper()
	mc := memberlist.DefaultLocalConfig()
	mc.BindAddr, mc.BindPort = "127.0.0.1", 0
	g, err := newGated(mc, nil, nil, slog.New(log))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = g.Shutdown() })
	return g, func() net.Conn {
		t.Helper()
		nc, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(mc.BindPort)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = nc.Close() })
		return nc
	}
}

// TestStreamsWaitForTheirTurn: memberlist gets a few streams at a time, and the next one when it
// has closed one.
func TestStreamsWaitForTheirTurn(t *testing.T) {
	g, connect := newPlain(t, slog.DiscardHandler)
	for range streamsMost + 1 {
		if _, err := connect().Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
	}
	var first net.Conn
	for range streamsMost {
		first = <-g.StreamCh()
	}
	if len(g.serving) != streamsMost {
		t.Fatalf("%d streams are served, want %d", len(g.serving), streamsMost)
	}
	select {
	case <-g.StreamCh():
		t.Fatal("memberlist got one more stream")
	default:
	}
	_, _ = first.Close(), first.Close()
	(<-g.StreamCh()).Close()
}

// TestSilentConnectionsTakeNoPlace: connections that say nothing keep no node from being served,
// and no more than so many of one address stay open.
func TestSilentConnectionsTakeNoPlace(t *testing.T) {
	t.Parallel()
	g, connect := newPlain(t, slog.DiscardHandler)
	var silent []net.Conn
	for range strangersMostPer - 1 {
		silent = append(silent, connect())
	}
	if _, err := connect().Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	(<-g.StreamCh()).Close() // which leaves room for another one
	silent = append(silent, connect(), connect())
	var closed atomic.Int64
	var all sync.WaitGroup
	for _, nc := range silent {
		all.Go(func() {
			_ = nc.SetReadDeadline(time.Now().Add(acceptTime / 2))
			if _, err := nc.Read(make([]byte, 1)); errors.Is(err, io.EOF) {
				closed.Add(1)
			}
		})
	}
	all.Wait()
	if n := closed.Load(); n == 0 || n > 2 { // the room may be there a moment later
		t.Errorf("%d of %d silent connections were closed", n, len(silent))
	}
}

// TestTLSIsNamed: a node without TLS tells its operator that another one has it, but not for each
// connection. The other one hears it at once.
func TestTLSIsNamed(t *testing.T) {
	var log bytes.Buffer
	s := newStrangers(slog.New(slog.NewTextHandler(&log, nil)))
	for range 3 {
		here, there := net.Pipe()
		go func() { _, _ = there.Write([]byte{0x16, 3, 1, 0, 200, 1}) }()
		heard := make(chan []byte, 1)
		go func() {
			b := make([]byte, len(noTLS))
			_, _ = io.ReadFull(there, b)
			heard <- b
		}()
		_, err := begun(here)
		if !errors.Is(err, errTLS) {
			t.Fatal(err)
		}
		if b := <-heard; !bytes.Equal(b, noTLS) {
			t.Errorf("the other node hears %x", b)
		}
		s.refused(here, err)
	}
	if n := strings.Count(log.String(), "level=WARN"); n != 1 ||
		!strings.Contains(log.String(), "--tls") {
		t.Errorf("%d warnings: %s", n, log.String())
	}
}

// barsPort is a Guard that refuses the packets from one address.
type barsPort struct {
	unguarded
	addr string
}

func (b barsPort) CheckPacket(from, _ net.Addr) error {
	if from.String() == b.addr {
		return errors.New("barred")
	}
	return nil
}

func TestGuardDropsPackets(t *testing.T) {
	var senders [2]net.PacketConn
	for i := range senders {
		c, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		senders[i] = c
	}
	mc := memberlist.DefaultLocalConfig()
	mc.BindAddr, mc.BindPort = "127.0.0.1", 0
	g, err := newGated(mc, nil, barsPort{addr: senders[0].LocalAddr().String()},
		slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer g.Shutdown()

	for i, c := range senders {
		if _, err := c.WriteTo([]byte{byte(i)}, g.addr); err != nil {
			t.Fatal(err)
		}
	}
	select {
	case p := <-g.PacketCh():
		if p.Buf[0] != 1 {
			t.Error("the barred packet has passed")
		}
	case <-time.After(time.Minute):
		t.Error("no packet has passed")
	}
}
