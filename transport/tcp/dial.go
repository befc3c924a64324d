package tcp

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/transport"
)

// RefusedError is a peer's refusal in the handshake. The text is the peer's, and says what to do.
type RefusedError struct {
	Addr string
	Why  error // a *transport.Refused
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("%s refused the connection: %s", e.Addr, e.Why)
}

func (e *RefusedError) Unwrap() error { return e.Why }

// DialOptions are the options of a connection besides its Hello.
type DialOptions struct {
	Handler Handler           // required
	Epoch   func() ring.Epoch // for headers; may be nil
	// ConnectTimeout limits the connection alone, without the handshake. 0 means the common limit
	// of 5 s.
	ConnectTimeout time.Duration
	// Net makes the connection on which the handshake runs. nil means TCP.
	Net func(ctx context.Context, addr string) (net.Conn, error)
	// Security secures that connection; nil leaves it as it is.
	Security Security
	// Check, if set, may refuse the node that has answered the handshake.
	Check func(addr string, purpose transport.Purpose, r transport.HelloReply) error
	// Route, if set, chooses how to reach addr. Dial only calls it, with options that lack it.
	Route func(ctx context.Context, addr string, h transport.Hello, o DialOptions) (*Conn, error)
}

// Dial connects to addr, does the handshake and starts the connection. It sets the versions in
// hello.
func Dial(ctx context.Context, addr string, hello transport.Hello,
	opts DialOptions) (*Conn, error) {
	if route := opts.Route; route != nil {
		opts.Route = nil
		return route(ctx, addr, hello, opts)
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	connect := opts.Net
	if connect == nil {
		connect = hedge.Dial
	}
	connecting, connected := ctx, func() {}
	if opts.ConnectTimeout > 0 {
		connecting, connected = context.WithTimeout(ctx, opts.ConnectTimeout)
	}
	nc, err := connect(connecting, addr)
	connected()
	if err != nil {
		return nil, err
	}
	tune(nc, hello.Purpose)
	// Set this deadline first. Otherwise it could overwrite the one that AfterFunc sets.
	_ = nc.SetDeadline(time.Now().Add(handshakeTime))
	stop := context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
	c, err := greet(nc, addr, hello, opts)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = nc.Close()
		if ctx.Err() != nil {
			err = fmt.Errorf("%s did not answer the handshake: %w", addr, context.Cause(ctx))
		}
		return nil, err
	}
	go c.run()
	return c, nil
}

func greet(nc net.Conn, addr string, hello transport.Hello, opts DialOptions) (*Conn, error) {
	var who Principal
	if opts.Security != nil {
		var err error
		if nc, who, err = opts.Security.Client(nc); err != nil {
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
	}
	hello.MinVersion, hello.MaxVersion = MinVersion, MaxVersion
	if _, err := nc.Write(transport.AppendFrame(nil, transport.Header{Kind: transport.KindHello},
		transport.AppendHello(nil, &hello))); err != nil {
		return nil, err
	}
	br := bufio.NewReaderSize(nc, 64<<10)
	_, body, err := transport.ReadFrame(br, helloOnly(transport.KindHelloReply), nil)
	if err != nil {
		return nil, fmt.Errorf("%s does not speak Ringfence's protocol, or closed at once: %w",
			addr, err)
	}
	var r transport.HelloReply
	if err := transport.DecodeHelloReply(body, &r); err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	if err := r.Err(); err != nil {
		return nil, &RefusedError{addr, err}
	}
	if r.Version < MinVersion || r.Version > MaxVersion {
		return nil, fmt.Errorf("%s chose protocol version %d; this side speaks %d to %d", addr,
			r.Version, MinVersion, MaxVersion)
	}
	if why := notWanted(&hello, &r); why != "" {
		return nil, &RefusedError{addr, &transport.Refused{Text: why, Handshake: true}}
	}
	if opts.Check != nil {
		if err := opts.Check(addr, hello.Purpose, r); err != nil {
			return nil, err
		}
	}
	_ = nc.SetDeadline(time.Time{})
	c := newConn(nc, br, hello.Purpose,
		Peer{Cluster: r.Cluster, Node: r.Node, Boot: r.Boot, Version: r.Version, Principal: who},
		opts.Epoch, opts.Handler)
	return c, nil
}

// notWanted returns why the answering node is not the wanted one, or "". Nodes check that
// themselves, but one with a bug might accept every connection. A node without a cluster is
// accepted only for PurposeCalls, so that it can answer requests.
func notWanted(want *transport.Hello, got *transport.HelloReply) string {
	switch {
	case want.WantNode != 0 && got.Node != want.WantNode && want.Purpose != transport.PurposeRelay:
		return fmt.Sprintf("node %s answers, not node %s: "+
			"the address now belongs to a different node", got.Node,
			want.WantNode)
	case want.Cluster.IsZero() || got.Cluster == want.Cluster ||
		got.Cluster.IsZero() && want.Purpose == transport.PurposeCalls:
		return ""
	}
	return fmt.Sprintf("node %s belongs to cluster %s, not to %s", got.Node,
		got.Cluster, want.Cluster)
}
