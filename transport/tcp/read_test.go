package tcp

import (
	"bufio"
	"io"
	"net"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport"
)

func callFrame(c *transport.Call) []byte {
	return transport.AppendFrame(nil, transport.Header{Kind: transport.KindCall},
		transport.AppendCall(nil, c))
}

// sendSlowly writes a piece of a frame in a quarter of the time that it may take.
func sendSlowly(peer net.Conn, frame []byte) {
	for piece := range slices.Chunk(frame, transport.FramePiece) {
		if _, err := peer.Write(piece); err != nil {
			return
		}
		time.Sleep(defaultTimes.frame / 4)
	}
}

func TestLargeFrameOnASlowNetworkArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, c, h := pipeConn(transport.PurposeCalls)
		go c.run()
		go func() { _, _ = io.Copy(io.Discard, peer) }()

		sendSlowly(peer, callFrame(&transport.Call{Arg: make([]byte, 4<<20)}))
		if err := c.Err(); err != nil || h.frames.Load() != 1 {
			t.Errorf("%d frames have arrived: %v", h.frames.Load(), err)
		}
		c.Close()
		<-h.closed
	})
}

// callLog is a Handler that keeps its calls.
type callLog struct {
	calls   []transport.Call
	skipped []bool
}

func (l *callLog) Closed(*Conn, error) {}

func (l *callLog) Frame(_ *Conn, h transport.Header, body []byte) {
	var c transport.Call
	if transport.DecodeCall(body, &c) == nil {
		l.calls, l.skipped = append(l.calls, c), append(l.skipped, h.Flags&transport.FlagSkipped != 0)
	}
}

func TestFullBudgetFailsOnlyTheLargeCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := newBudget(2 << 20)
		if _, err := full.reserve(2<<20, time.Second); err != nil {
			t.Fatal(err)
		}
		peer, nc := net.Pipe()
		var got callLog
		c := newConn(nc, bufio.NewReaderSize(nc, 64<<10), transport.PurposeCalls, Peer{}, nil, &got)
		c.large = full
		go c.run()

		var want []transport.Call
		for _, size := range []int{2 << 20, 100 << 10, 1} {
			call := transport.Call{Class: "C", Key: "k", Method: "M", Arg: make([]byte, size),
				Stream: 7, Generation: 2, Idempotent: "key"}
			_ = peer.SetWriteDeadline(time.Now().Add(defaultTimes.write))
			if _, err := peer.Write(callFrame(&call)); err != nil {
				t.Fatal(err)
			}
			want = append(want, call)
		}
		_ = peer.Close()
		<-c.over

		want[0].Arg = []byte{}
		if !reflect.DeepEqual(got.calls, want) || !slices.Equal(got.skipped, []bool{true, false, false}) {
			t.Errorf("%d calls have arrived, and were skipped: %v", len(got.calls), got.skipped)
		}
	})
}
