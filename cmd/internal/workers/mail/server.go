package mail

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emersion/go-smtp"
	"golang.org/x/net/netutil"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/ops"
)

const (
	maxConnections = 100
	maxRecipients  = 100 // the least that RFC 5321 allows
	idleTime       = 5 * time.Minute

	// replyTime is just below the ten minutes after which a mail server gives up, and repeats.
	replyTime = 9*time.Minute + 50*time.Second
	// handlerTime takes most of that. A relay may need as long to confirm a forward, which would be
	// sent again if its handler were cut off.
	handlerTime = 9 * time.Minute
)

// Workers take the messages. Only an *email.Rejection is a permanent failure.
type Workers interface {
	// CheckRecipient returns nil if a Worker can take mail for an address now.
	CheckRecipient(ctx context.Context, address string) error
	// ReceiveEmail returns when the handler of the recipient's Worker has ended.
	ReceiveEmail(ctx context.Context, m email.Incoming) error
}

// Server takes mail by LMTP (RFC 2033).
type Server struct {
	Domains email.Domains
	Peers   []netip.Prefix // who may connect, beside loopback
	Dir     string         // for the files of large messages
	Logger  *slog.Logger
	Meter   *traffic.Meter // gets the outcomes that no handler is to blame for

	accepted, rejected, deferred atomic.Uint64
}

// Serve takes mail until ctx ends, and closes ln. Handlers that run then have the time grace to end
// and be acknowledged; the mail server repeats all other messages.
func (s *Server) Serve(ctx context.Context, ln net.Listener, w Workers, grace time.Duration) {
	handling, cutOff := context.WithCancel(context.WithoutCancel(ctx))
	defer cutOff()
	server := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) {
		return &session{server: s, workers: w, conn: c.Conn().(*conn), serving: ctx,
			handling: handling}, nil
	}))
	server.LMTP = true
	server.Domain = "ringfence" // the sockets of Workers know the port by its greeting
	server.EnableSMTPUTF8 = true
	server.MaxRecipients = maxRecipients
	server.WriteTimeout = idleTime
	server.ErrorLog = slog.NewLogLogger(s.Logger.Handler(), slog.LevelWarn)
	// Its limit on lines also applies to the start of a chunk, whose lines may have any length.
	server.MaxLineLength = maxCommandBytes

	ln = netutil.LimitListener(ln, maxConnections)
	var accepting sync.WaitGroup
	accepting.Go(func() {
		err := server.Serve(&listener{ln, ctx, s.Peers})
		if ctx.Err() == nil {
			s.Logger.Error("the LMTP port has failed", "error", err,
				"advice", "restart the process")
		}
	})
	<-ctx.Done()
	ln.Close()
	accepting.Wait()

	ending, cancel := context.WithTimeout(handling, grace)
	defer cancel()
	_ = server.Shutdown(ending) // what is unfinished was not acknowledged
}

// Describe fills in the fields about receiving.
func (s *Server) Describe(to *ops.WorkersEmail) {
	to.Accepted = s.accepted.Load()
	to.Rejected = s.rejected.Load()
	to.Deferred = s.deferred.Load()
}
