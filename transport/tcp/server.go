package tcp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/transport"
)

// Versions of the protocol that this build speaks. For callers, both are the same. Nodes use
// version 2 with each other.
const (
	MinVersion = 1
	MaxVersion = 2
)

// Defaults of ServerConfig.
const (
	MaxConns      = 16384
	MaxConnsPerIP = 4096
	IdleTimeout   = time.Hour
	BodyBytes     = 256 << 20
)

// memberConns is how many connections above MaxConns and MaxConnsPerIP are reserved for nodes.
// Nodes connect for Raft, snapshots and requests, and clients must not be able to lock them out.
const memberConns = 1024

// ServerConfig configures a Server.
type ServerConfig struct {
	// Handshake accepts a peer, or refuses it with a reply that has an Error. Handshake sets the
	// identity of this node, and the server sets the version.
	Handshake func(h transport.Hello) transport.HelloReply
	// Handler returns the handler of an accepted connection.
	Handler func(c *Conn) Handler
	// Security secures each connection before its handshake. nil leaves them as they are.
	Security Security
	// Admit, if not nil, may refuse a peer whose certificate is valid. It is not asked about nodes.
	Admit  func(Principal) error
	Epoch  func() ring.Epoch // for headers; may be nil
	Logger *slog.Logger
	// MaxConns and MaxConnsPerIP limit the open connections, in total and from one address. 0 means
	// the defaults. Other nodes may exceed them.
	MaxConns, MaxConnsPerIP int
	// IdleTimeout ends a caller's connection on which no frame has come for this long. 0 means the
	// default. It must be longer than client.Options.KeepAlive: clients that wait for an answer
	// send a frame that often.
	IdleTimeout time.Duration
	// BodyBytes limits the total size of the large bodies that clients are sending at one time. 0
	// means the default. Further bodies wait.
	BodyBytes int
	// Relay, if set, lets peers reach other members through this server.
	Relay *RelayConfig
}

// Stats are counters since the server was made.
type Stats struct {
	Open     int    // open connections, including those in the handshake
	Accepted uint64 // handshakes that succeeded
	Refused  uint64 // peers refused with a reason: another cluster, version or purpose
	Garbage  uint64 // no valid handshake: other protocols, broken frames, silence
	Full     uint64 // connections above MaxConns or MaxConnsPerIP
}

// Server accepts connections.
type Server struct {
	cfg   ServerConfig
	mu    sync.Mutex
	conns map[net.Conn]uint64    // with their numbers, in the order of arrival
	last  uint64                 // the highest number
	peers map[net.Conn]Principal // that Admit has accepted
	perIP map[netip.Addr]int
	large *budget
	stats Stats
	warn  time.Time // when a warning about unknown peers was last logged
	wg    sync.WaitGroup

	callers  map[*Conn]struct{}    // connections of callers, after their handshake
	clients  map[ring.BootID]*Conn // those of them that have an ID: see replace
	arriving int                   // connections of callers whose handshake is being answered
	leaving  bool                  // see Server.GoAway
	quiet    chan struct{}         // set by Quiesce; closed when no connection of a caller is left

	relays atomic.Int64 // connections that it relays

	// Pipe holds piping until its connection is counted. Otherwise Serve could return without
	// closing that connection. Lock it before mu.
	piping sync.Mutex
	ln     net.Listener // nil unless Serve is accepting connections
}

// NewServer returns a server. Serve runs it.
func NewServer(cfg ServerConfig) *Server {
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	if cfg.MaxConns == 0 {
		cfg.MaxConns = MaxConns
	}
	if cfg.MaxConnsPerIP == 0 {
		cfg.MaxConnsPerIP = MaxConnsPerIP
	}
	if cfg.IdleTimeout == 0 {
		cfg.IdleTimeout = IdleTimeout
	}
	if cfg.BodyBytes == 0 {
		cfg.BodyBytes = int(memory.Pool(BodyBytes, 2*transport.MaxCallBody))
	}
	return &Server{
		cfg:     cfg,
		large:   newBudget(cfg.BodyBytes),
		conns:   make(map[net.Conn]uint64),
		peers:   make(map[net.Conn]Principal),
		perIP:   make(map[netip.Addr]int),
		callers: make(map[*Conn]struct{}),
		clients: make(map[ring.BootID]*Conn),
	}
}

// Stats returns the counters. Safe from any goroutine.
func (s *Server) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stats
	st.Open = len(s.conns)
	return st
}

// Listen opens addr. If the port is in use, the error names the flag that changes it.
func Listen(ctx context.Context, flag, addr string) (net.Listener, error) {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf(
			"%s %s: the port is in use by another process: stop it, "+
				"or give another address with %s",
			flag, addr, flag,
		)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", flag, addr, err)
	}
	return ln, nil
}

// Serve accepts connections until ctx ends. Then it closes ln and all connections, and waits for
// their goroutines. The address is free when Serve has returned.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	closeListener := sync.OnceFunc(func() { _ = ln.Close() })
	defer closeListener() // it waits for a call that is under way; a second ln.Close would not
	stop := context.AfterFunc(ctx, closeListener)
	defer stop()
	s.offerPipes(ln)
	var err error
	for ctx.Err() == nil {
		var nc net.Conn
		if nc, err = ln.Accept(); err == nil {
			s.accept(nc)
			continue
		}
		if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			break
		}
		s.cfg.Logger.Warn("cannot accept a connection", "error", err)
		select { // probably there are no file descriptors left
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
	}
	s.offerPipes(nil)
	s.mu.Lock()
	s.closeRelays()
	for nc := range s.conns {
		_ = nc.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (s *Server) accept(nc net.Conn) {
	ip := ipOf(nc)
	full, ok := s.admit(nc, ip)
	if !ok {
		s.warnOf("too many connections; refusing one", nc, full)
		// Nothing was read yet, and the reply fits into the empty socket buffer, so this does not
		// block.
		if s.cfg.Security == nil {
			_ = nc.SetWriteDeadline(time.Now().Add(time.Second))
			_, _ = nc.Write(helloReply(0, transport.HelloReply{Error: full}))
		}
		_ = nc.Close()
		return
	}
	s.wg.Go(func() {
		defer s.forget(nc, ip)
		s.serve(nc, full)
	})
}

// admit counts a connection. If there is no room for a caller, full is the reason; the handshake
// will show whether the peer is one. ok is false if there is no room even for a node.
func (s *Server) admit(nc net.Conn, ip netip.Addr) (full string, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, here := len(s.conns)-s.cfg.MaxConns, s.perIP[ip]-s.cfg.MaxConnsPerIP
	switch {
	case all >= 0:
		full = fmt.Sprintf(
			"this node is at its limit of %d connections: close some, or try another node",
			s.cfg.MaxConns,
		)
	case here >= 0:
		full = fmt.Sprintf(
			"this node has %d connections from %s, the limit for one address: "+
				"share them within a process",
			s.cfg.MaxConnsPerIP, ip,
		)
	}
	if max(all, here) >= memberConns {
		s.stats.Full++
		return full, false
	}
	s.last++
	s.conns[nc] = s.last
	s.perIP[ip]++
	return full, true
}

func (s *Server) forget(nc net.Conn, ip netip.Addr) {
	_ = nc.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, nc)
	delete(s.peers, nc)
	if s.perIP[ip]--; s.perIP[ip] == 0 {
		delete(s.perIP, ip)
	}
}

func ipOf(nc net.Conn) netip.Addr {
	if a, ok := nc.RemoteAddr().(*net.TCPAddr); ok {
		return a.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// warnEvery limits warnings about unknown peers, which may come a thousand times a second.
const warnEvery = 10 * time.Second

// warnOf logs a warning about an unknown peer, but at debug level if the last warning was recent.
func (s *Server) warnOf(msg string, nc net.Conn, cause string) {
	s.mu.Lock()
	level := slog.LevelDebug
	if now := time.Now(); now.Sub(s.warn) >= warnEvery {
		level, s.warn = slog.LevelWarn, now
	}
	s.mu.Unlock()
	s.cfg.Logger.Log(context.Background(), level, msg,
		"from", nc.RemoteAddr().String(), "error", cause)
}

func (s *Server) serve(nc net.Conn, full string) {
	c, err := s.handshake(nc, full)
	s.count(err)
	var refused *refusal
	var stranger *strangerError
	switch {
	case err == nil:
	case errors.Is(err, ErrAnswered):
		return
	case errors.Is(err, errNoRoom):
		s.warnOf("too many connections; refusing one", nc, full)
		return
	case errors.As(err, &refused) &&
		(refused.code == transport.CodeUntrusted || refused.code == transport.CodeForbidden):
		s.warnOf("a connection was refused", nc, err.Error())
		return
	case errors.As(err, &refused):
		s.cfg.Logger.Info("a connection was refused",
			"from", nc.RemoteAddr().String(), "error", err)
		return
	case errors.As(err, &stranger):
		s.warnOf(stranger.msg, nc, stranger.text)
		return
	default:
		s.cfg.Logger.Debug("closing a connection that sent no handshake",
			"from", nc.RemoteAddr().String(), "error", err)
		return
	}
	c.run()
	if ofCaller(c.purpose) {
		s.depart(c)
	}
	if err := c.Err(); !ended(err) {
		s.cfg.Logger.Debug("a connection ended", "from", nc.RemoteAddr().String(), "error", err)
	}
}

func (s *Server) count(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var refused *refusal
	switch {
	case err == nil, errors.Is(err, ErrAnswered):
		s.stats.Accepted++
	case errors.Is(err, errNoRoom):
		s.stats.Full++
	case errors.As(err, &refused):
		s.stats.Refused++
	default:
		s.stats.Garbage++
	}
}
