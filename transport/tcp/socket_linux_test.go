package tcp

import (
	"bufio"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"
)

// resetConn returns a connection that its peer has reset. Nobody has asked for its error yet.
func resetConn(t *testing.T) net.Conn {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	nc, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	peer, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(peer.(*net.TCPConn).SetLinger(0), peer.Close()); err != nil {
		t.Fatal(err)
	}
	raw, err := nc.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = nc.SetReadDeadline(time.Now().Add(time.Minute))
	if err := raw.Read(func(fd uintptr) bool {
		_, err := syscall.Getpeername(int(fd))
		return err == syscall.ENOTCONN
	}); err != nil {
		t.Fatal(err)
	}
	return nc
}

// Linux reports a reset once. If a direct write gets it, it is still why the connection has ended.
func TestResetIsTheReason(t *testing.T) {
	c := newConn(resetConn(t), nil, 0, Peer{}, nil, nil)
	if err := c.writeAll([]byte("frame")); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the writer gets %v", err)
	}

	nc := resetConn(t)
	c = newConn(nc, bufio.NewReader(nc), 0, Peer{}, nil, nil)
	c.direct.WriteNow([]byte("frame"))
	c.read(0)
	if !errors.Is(c.Err(), syscall.ECONNRESET) {
		t.Errorf("the reader gets %v", c.Err())
	}

	records := NewRecords(resetConn(t))
	records.Begin()
	c = newConn(records, bufio.NewReader(records), 0, Peer{}, nil, nil)
	_, _ = records.Write([]byte("record"))
	records.FlushNow()
	c.read(0)
	if !errors.Is(c.Err(), syscall.ECONNRESET) {
		t.Errorf("below TLS, the reader gets %v", c.Err())
	}
}
