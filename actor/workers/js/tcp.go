package js

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/rawtcp"
)

// This file has the operations of TCP sockets. runtime/tcp.js is its other half, and begins at most
// one read and one other operation of a socket at a time.

var tcpFuncs = map[string]stepFunc{
	"lookUpHost": (*step).lookUpHost,
	"dialTCP":    (*step).dialTCP,
	"secureTCP":  (*step).secureTCP,
	"readTCP":    (*step).readTCP,
	"writeTCP":   (*step).writeTCP,
}

// tcpPiece is the most that one read returns. Each socket charges a buffer of this size to the
// budget. While JavaScript does not read, TCP's flow control slows the server down.
const tcpPiece = 32 << 10

// tcpSocket has the number of an inlet, and ends with it.
type tcpSocket struct {
	*rawtcp.Conn // nil until the dial has succeeded
	memory       budget.Account
	piece        []byte // JavaScript has copied it before it reads again
	unpaused     int    // the reads since the last pause; only steps use it
}

var errTCPClosed = engine.Throw("TypeError", "This socket has been closed.")

// beginTCP begins an operation on a socket. It refuses the sockets of other instances, whose data
// would pass the wrong output gate.
func (s *step) beginTCP(a engine.Args) (*inlet, operation, error) {
	l := s.in.iso.inlet(a.Int(1))
	if l == nil || l.tcp == nil || !l.isOpen.Load() {
		return nil, operation{}, errTCPClosed
	} else if l.in != s.in {
		return nil, operation{}, errOtherContext
	}
	op, err := s.begin(a)
	return l, op, err
}

// sendTCP runs send once the object's earlier writes are durable and its lease is valid. Otherwise
// a database could hear of a write that is lost, or from two owners at once.
//
// If the event ends before that, the result is false, and JavaScript asks once more. Otherwise one
// caller's deadline would close a socket that all use.
func (s *step) sendTCP(op operation, send func() (any, error)) {
	s.leave(func(err error) {
		if err != nil {
			op.complete(false, nil)
		} else {
			op.completeTCP(send())
		}
	})
}

func (op operation) completeTCP(result any, err error) {
	if err != nil {
		op.complete(describeTCPError(err), nil)
	} else {
		op.complete([]any{true, result}, nil)
	}
}

func (s *step) dialTCP(a engine.Args) (any, error) {
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	l, host, port := s.in.iso.inlet(a.Int(1)), a.Text(2), a.Int(3)
	if l == nil { // otherwise this is the second attempt
		l = s.in.newInlet(a.Int(1))
		l.tcp = &tcpSocket{memory: s.in.iso.rt.budget.Account(budget.Sockets)}
		l.onClose(l.tcp.memory.Close)
	}
	s.sendTCP(op, func() (any, error) {
		c, raw, err := l.in.iso.dialSocket(l.life, host, port)
		if err != nil {
			return nil, err
		}
		l.tcp.memory.Add(tcpPiece)
		l.tcp.Conn, l.tcp.piece = c, make([]byte, tcpPiece)
		l.isOpen.Store(true)
		return []any{raw.RemoteAddr().String(), raw.LocalAddr().String()}, nil
	})
	return nil, nil
}

func (s *step) secureTCP(a engine.Args) (any, error) {
	l, op, err := s.beginTCP(a)
	if err != nil {
		return nil, err
	}
	pems := a.List(4)
	o := rawtcp.TLS{Name: a.Text(2), Verify: rawtcp.Verify(a.Text(3)), Roots: pems.Text(0),
		Cert: pems.Text(1), Key: pems.Text(2)}
	s.sendTCP(op, func() (any, error) {
		l.tcp.memory.Add(connectionBytes + len(o.Roots))
		cert, err := l.tcp.Secure(l.life, o)
		if err != nil {
			l.tcp.memory.Release(connectionBytes + len(o.Roots))
			return nil, fmt.Errorf("cannot secure the connection to %s: %v", o.Name, err)
		}
		var names []string
		for _, name := range cert.DNSNames {
			names = append(names, "DNS:"+strings.ReplaceAll(name, ",", "?"))
		}
		for _, ip := range cert.IPAddresses {
			names = append(names, "IP Address:"+ip.String())
		}
		return []any{cert.Subject.CommonName, strings.Join(names, ", "), cert.Raw}, nil
	})
	return nil, nil
}

func (s *step) writeTCP(a engine.Args) (any, error) {
	l, op, err := s.beginTCP(a)
	if err != nil {
		return nil, err
	}
	piece, ends := a.Bytes(2), a.Any(2) == nil
	l.tcp.memory.Add(len(piece)) // runtime/tcp.js bounds its size
	s.leave(func(err error) {    // as in sendTCP
		defer l.tcp.memory.Release(len(piece))
		switch {
		case err != nil:
			op.complete(false, nil)
		case ends:
			op.completeTCP(nil, l.tcp.CloseWrite())
		default:
			_, err := l.tcp.Write(piece)
			op.completeTCP(nil, err)
		}
	})
	return nil, nil
}

// readTCP settles its operation with the next piece, or with null at the end. Go reads nothing
// ahead, so TCP slows a fast server down.
func (s *step) readTCP(a engine.Args) (any, error) {
	l, op, err := s.beginTCP(a)
	if err != nil {
		return nil, err
	}
	op.setLineage(endless)
	if o := s.in.object; o != nil { // data keeps the object in memory, as a call does
		o.lastEvent = time.Now()
	}
	c, from := l.tcp, l.tcp.Reader()
	read := func(error) {
		switch n, err := from.Read(c.piece); {
		case n > 0:
			op.completeTCP(c.piece[:n], nil)
		case err == io.EOF:
			op.completeTCP(nil, nil)
		default:
			op.completeTCP(nil, err)
		}
	}
	if c.unpaused++; c.unpaused < pauseCost/tcpPiece {
		go read(nil)
	} else { // see readServer
		c.unpaused = 0
		s.leave(read)
	}
	return nil, nil
}
