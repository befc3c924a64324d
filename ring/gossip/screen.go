package gossip

import (
	"bufio"
	"bytes"
	"compress/lzw"
	"context"
	"io"
	"net"
	"strings"

	"github.com/hashicorp/memberlist"
	"github.com/vmihailenco/msgpack/v5"
)

// screened is a transport that answers a returning member with an error if check refuses it.
//
// That error is the only text of ours that every earlier release logs by default. memberlist has no
// hook for it, because it sends its state before a delegate sees the other side's.
type screened struct {
	memberlist.NodeAwareTransport
	streams chan net.Conn
	stop    context.CancelFunc
}

func screen(inner memberlist.NodeAwareTransport, check func(Member) error) *screened {
	ctx, stop := context.WithCancel(context.Background())
	t := &screened{NodeAwareTransport: inner, streams: make(chan net.Conn), stop: stop}
	go t.pass(ctx, check)
	return t
}

func (t *screened) pass(ctx context.Context, check func(Member) error) {
	for {
		select {
		case <-ctx.Done():
			return
		case nc := <-t.NodeAwareTransport.StreamCh():
			select {
			case t.streams <- &screenedConn{Conn: nc, check: check}:
			case <-ctx.Done():
				_ = nc.Close()
			}
		}
	}
}

func (t *screened) StreamCh() <-chan net.Conn { return t.streams }

func (t *screened) Shutdown() error {
	t.stop()
	return t.NodeAwareTransport.Shutdown()
}

// screenedConn checks the sender at the first Read, and so within memberlist's deadline.
type screenedConn struct {
	net.Conn
	check func(Member) error
	r     io.Reader // nil before the check
}

// loneStateMost bounds the stream of a node that sees no other, packed or not.
const loneStateMost = 2 << 10

func (c *screenedConn) Read(b []byte) (int, error) {
	if c.r == nil {
		var head bytes.Buffer
		m, isLone := readLoneNode(io.TeeReader(io.LimitReader(c.Conn, loneStateMost), &head))
		if isLone {
			if err := c.check(m); err != nil {
				refuse(c.Conn, err)
				return 0, err
			}
		}
		c.r = io.MultiReader(&head, c.Conn)
	}
	return c.r.Read(b)
}

// memberlist's message types.
const (
	pushPullMsg = 6
	compressMsg = 9
	errMsg      = 13
	labelMsg    = 244
)

// readLoneNode returns the sender of a stream that holds the state of only one node.
func readLoneNode(stream io.Reader) (_ Member, ok bool) {
	prefix := append(append([]byte{labelMsg, byte(len(Label))}, Label...), compressMsg)
	r := bufio.NewReader(stream)
	if !skipPrefix(r, prefix) {
		return Member{}, false
	}
	var packed struct{ Buf string }
	if msgpack.NewDecoder(r).Decode(&packed) != nil {
		return Member{}, false
	}

	unpacked := lzw.NewReader(strings.NewReader(packed.Buf), lzw.LSB, 8)
	defer unpacked.Close()
	r = bufio.NewReader(io.LimitReader(unpacked, loneStateMost))
	d := msgpack.NewDecoder(r)
	var header struct{ Nodes int }
	var node struct{ Name, Meta string }
	if !skipPrefix(r, []byte{pushPullMsg}) || d.Decode(&header) != nil || header.Nodes != 1 ||
		d.Decode(&node) != nil {
		return Member{}, false
	}

	m, err := member(&memberlist.Node{Name: node.Name, Meta: []byte(node.Meta)})
	return m, err == nil
}

// skipPrefix reads no further than the first byte that differs, because a shorter message would
// make it wait.
func skipPrefix(r io.ByteReader, prefix []byte) bool {
	for _, want := range prefix {
		if b, err := r.ReadByte(); err != nil || b != want {
			return false
		}
	}
	return true
}
