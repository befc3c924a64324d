//go:build !unix

package tcp

import (
	"net"
	"syscall"
)

// socketWriter does nothing on this system. The connection's writer does all the writing.
type socketWriter struct{}

func newSocketWriter(syscall.RawConn) *socketWriter { return nil }

func (*socketWriter) write([]byte) int { return 0 }

func (*socketWriter) reason(err error) error { return err }

// WriteNow implements DirectWriter.
func (*socketWriter) WriteNow(b []byte) (rest []byte) { return b }

func newSocketReader(nc net.Conn) net.Conn { return nc }
