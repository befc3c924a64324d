package tcp

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// errNoRoom refuses a caller above the limits.
var errNoRoom = errors.New("tcp: too many connections")

// refusal is the error of a handshake that was answered with a refusal.
type refusal struct {
	text string
	code transport.Code
}

func (e *refusal) Error() string { return e.text }

// strangerError is a handshake error to log as a warning, with the message msg and the cause text.
type strangerError struct{ msg, text string }

func (e *strangerError) Error() string { return e.text }

// handshake reads the Hello and accepts or refuses it, within handshakeTime. If full is not empty,
// it refuses clients with that text.
func (s *Server) handshake(nc net.Conn, full string) (*Conn, error) {
	_ = nc.SetDeadline(time.Now().Add(handshakeTime))
	raw, number := nc, s.numberOf(nc)
	nc = newSocketReader(nc)
	who, untrusted := Principal{}, (*transport.Refused)(nil)
	if s.cfg.Security != nil {
		var err error
		nc, who, err = s.cfg.Security.Server(nc)
		if err != nil && !errors.As(err, &untrusted) {
			if silent(err) || errors.Is(err, ErrAnswered) {
				return nil, err
			}
			return nil, &strangerError{"a TLS handshake failed", err.Error()}
		}
	}
	br := bufio.NewReaderSize(nc, 64<<10)
	if what := foreign(br); what != "" {
		if what == strangerTLS {
			_, _ = nc.Write(noTLS)
		}
		return nil, &strangerError{"closing a connection that speaks another protocol", what}
	}
	h, body, err := transport.ReadFrame(br, helloOnly(transport.KindHello), nil)
	if err != nil {
		return nil, err
	}
	var hello transport.Hello
	if err := transport.DecodeHello(body, &hello); err != nil {
		return nil, err
	}
	if untrusted == nil {
		untrusted = s.checkPeer(raw, who)
	}
	if untrusted != nil {
		reply := transport.HelloReply{Error: transport.Clip(untrusted.Text), Code: untrusted.Code}
		_, _ = nc.Write(helloReply(h.ID, reply))
		return nil, &refusal{reply.Error, reply.Code}
	}
	reply := s.decide(hello, who)
	if full != "" && hello.Node == 0 {
		_, _ = nc.Write(helloReply(h.ID, transport.HelloReply{Error: full}))
		return nil, errNoRoom
	}
	caller := reply.Error == "" && ofCaller(hello.Purpose)
	if caller && !s.arrive() {
		reply.Error, caller = "this node is stopping: try another node", false
	}
	if caller && hello.Purpose == transport.PurposeCalls && hello.Node == 0 &&
		!s.replace(hello.Boot, number) {
		reply.Error, caller = "calls from this client's previous connection are still "+
			"arriving: try again", false
		s.depart(nil)
	}
	if _, err := nc.Write(helloReply(h.ID, reply)); err != nil {
		if caller {
			s.depart(nil)
		}
		return nil, err
	}
	if reply.Error != "" {
		return nil, &refusal{reply.Error, reply.Code}
	}
	_ = nc.SetDeadline(time.Time{})
	tune(nc, hello.Purpose)
	c := newConn(nc, br, hello.Purpose,
		Peer{Cluster: hello.Cluster, Node: hello.Node, Boot: hello.Boot, Version: reply.Version,
			Principal: who},
		s.cfg.Epoch, nil)
	if caller {
		c.times.idle, c.large = s.cfg.IdleTimeout, s.large
	}
	c.number = number
	c.handler = s.handlerOf(c, hello, reply)
	if caller {
		s.enter(c)
	}
	return c, nil
}

// silent reports whether an error means only that the peer went away or sent nothing, as probes of
// load balancers do.
func silent(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, net.ErrClosed)
}

func helloReply(id uint64, r transport.HelloReply) []byte {
	h := transport.Header{Kind: transport.KindHelloReply, Flags: flagPaces, ID: id}
	return transport.AppendFrame(nil, h, transport.AppendHelloReply(nil, &r))
}

// decide checks version and purpose first. If this build does not know them, the rest of the Hello
// may have another meaning.
func (s *Server) decide(h transport.Hello, who Principal) transport.HelloReply {
	var reply transport.HelloReply
	forbidden := who.mayConnect(h)
	switch {
	case h.MinVersion > MaxVersion || h.MaxVersion < MinVersion:
		reply.Error = fmt.Sprintf(
			"the peer speaks protocol versions %d to %d and this node %d to %d: "+
				"run versions that overlap",
			h.MinVersion, h.MaxVersion, MinVersion, MaxVersion,
		)
	case !s.knows(h.Purpose):
		reply.Error = fmt.Sprintf(
			"unknown connection purpose %d: run versions that overlap",
			h.Purpose,
		)
	case forbidden != "":
		reply.Error, reply.Code = forbidden, transport.CodeUntrusted
	case h.Purpose == transport.PurposeRelay:
		reply = s.decideRelay(h)
	default:
		reply = s.cfg.Handshake(h)
	}
	reply.Version = min(h.MaxVersion, MaxVersion)
	reply.Error = transport.Clip(reply.Error)
	return reply
}

// foreign recognises protocols that people often use on the wrong port.
func foreign(br *bufio.Reader) string {
	b, err := br.Peek(4)
	if err != nil {
		return ""
	}
	for _, m := range [...]string{"GET ", "POST", "PUT ", "HEAD", "DELE", "OPTI", "PATC", "CONN",
		"PRI "} {
		if string(b) == m {
			return "this is HTTP, and the port is for Ringfence calls"
		}
	}
	if bytes.HasPrefix(b, []byte{0x16, 0x03}) {
		return strangerTLS
	}
	return ""
}

const strangerTLS = "this is TLS, and the port expects plain Ringfence frames: " +
	"start the node with --tls, or connect without TLS"

// noTLS is the TLS alert "protocol_version". It ends the caller's handshake at once.
var noTLS = []byte{0x15, 0x03, 0x03, 0, 2, 2, 70}

func helloOnly(k transport.Kind) func(transport.Kind) int {
	return func(got transport.Kind) int {
		if got == k {
			return transport.MaxHelloBody
		}
		return 0
	}
}
