package peers

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// otherNode is node 2. It answers handshakes with its flags, and discards all other frames.
type otherNode struct {
	conns       chan net.Conn
	unreachable atomic.Int32
}

func (*otherNode) Cluster() (id ring.ClusterID) { return id }
func (*otherNode) Ring() *ring.Ring             { return nil }
func (*otherNode) View() gossip.View            { return gossip.View{} }
func (*otherNode) Founders() []ring.Member      { return []ring.Member{{ID: 2, Addr: "pipe"}} }

func (o *otherNode) dial(context.Context, string) (net.Conn, error) {
	near, far := net.Pipe()
	o.conns <- far
	go func() {
		limit := func(transport.Kind) int { return transport.MaxRaftBody }
		for br := bufio.NewReader(far); ; {
			if h, _, err := transport.ReadFrame(br, limit, nil); err != nil {
				return
			} else if h.Kind == transport.KindHello {
				reply := transport.HelloReply{Version: tcp.MaxVersion, Node: 2}
				_, _ = far.Write(transport.AppendFrame(nil,
					transport.Header{Kind: transport.KindHelloReply},
					transport.AppendHelloReply(nil, &reply)))
			}
		}
	}()
	return near, nil
}

// sendBulk connects to a node, and sends it a large frame.
func sendBulk(t *testing.T) (*Peers, *otherNode) {
	o := &otherNode{conns: make(chan net.Conn, 8)}
	p := New(Config{Node: 1, Members: o, Dial: o.dial, Logger: slog.New(slog.DiscardHandler),
		Unreachable: func(ring.NodeID) { o.unreachable.Add(1) }})
	t.Cleanup(p.Close)
	for _, size := range []int{1, bulkyFrame} {
		p.SendRaft(2, make([]byte, size))
		synctest.Wait()
	}
	return p, o
}

func TestOnlyTheFirstConnectionMakesANodeUnreachable(t *testing.T) {
	for broken, want := range []int32{1, 0} {
		synctest.Test(t, func(t *testing.T) {
			p, o := sendBulk(t)
			_ = []net.Conn{<-o.conns, <-o.conns}[broken].Close()
			synctest.Wait()
			if n := o.unreachable.Load(); n != want || p.Paces(2) != (want == 0) {
				t.Errorf("connection %d: reported %d times; paced: %v", broken, n, p.Paces(2))
			}
		})
	}
}
