package mail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/ringfence/ringfence/actor/workers/email"
)

// ErrHeld is the error of Workers while a restore holds the cluster.
var ErrHeld = errors.New("the cluster is on hold")

// A session is the state of one connection. Its errors are all of the type *smtp.SMTPError:
// go-smtp makes any other a permanent failure, and the message would bounce.
type session struct {
	server   *Server
	workers  Workers
	conn     *conn
	serving  context.Context // ends when the server begins to stop
	handling context.Context // ends after its grace period

	mu   sync.Mutex // with BDAT, LMTPData runs beside the commands
	from string
	to   []string
}

var _ smtp.LMTPSession = (*session)(nil)

func (s *session) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.to = nil
	s.conn.hasRecipient.Store(false)
	s.conn.commandBytes.Store(0)
}

func (s *session) Logout() error { return nil }

func (s *session) Mail(from string, options *smtp.MailOptions) error {
	if !s.conn.beganWithLHLO() {
		return temporary("the first command must be LHLO")
	}
	if options.Size > email.MaxIncoming {
		return smtp.ErrDataTooLarge
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.from = from
	return nil
}

func (s *session) Rcpt(to string, _ *smtp.RcptOptions) error {
	address := s.qualify(to)
	if !s.server.Domains.Has(address) {
		return s.reject(smtp.EnhancedCode{5, 1, 2}, "the domain is not in --email-domains")
	}
	err := s.workers.CheckRecipient(s.serving, address)
	if rejection, ok := errors.AsType[*email.Rejection](err); ok {
		return s.reject(smtp.EnhancedCode{5, 1, 1}, rejection.Reason)
	} else if errors.Is(err, ErrHeld) {
		s.server.deferred.Add(1) // doctor reports the hold itself
		return temporary(ErrHeld.Error())
	} else if err != nil {
		return s.postpone("the cluster cannot look up the recipient", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.to = append(s.to, to)
	s.conn.hasRecipient.Store(true)
	return nil
}

// qualify gives the first domain to "postmaster", which needs none (RFC 5321, section 4.5.1).
func (s *session) qualify(to string) string {
	domains := s.server.Domains
	if strings.EqualFold(to, "postmaster") && len(domains) > 0 && domains[0] != "*" {
		return to + "@" + domains[0]
	}
	return to
}

// Data is never called: go-smtp prefers LMTPData.
func (s *session) Data(io.Reader) error { return temporary("this port speaks LMTP") }

// LMTPData reads the whole message before any handler runs, and acknowledges each recipient after
// its handler has ended. Until then the mail server has the only durable copy.
func (s *session) LMTPData(r io.Reader, status smtp.StatusCollector) error {
	text := spool{dir: s.server.Dir}
	defer text.close()
	_, isChunked := r.(*io.PipeReader)
	var err error
	if !isChunked {
		err = s.conn.copyData(&text)
	}
	if err == nil {
		_, err = io.Copy(&text, r)
	}

	s.mu.Lock()
	from, recipients := s.from, s.to
	s.mu.Unlock()

	switch {
	case text.size > email.MaxIncoming:
		s.server.rejected.Add(uint64(len(recipients)))
		return smtp.ErrDataTooLarge
	case err != nil:
		return temporary("the message is incomplete")
	}

	began := time.Now()
	replies := map[string]error{} // a recipient that is named twice gets the message once
	for _, to := range recipients {
		switch _, done := replies[to]; {
		case done:
		case isChunked && time.Since(began)+handlerTime > replyTime:
			// After BDAT, go-smtp holds each reply back until the last handler has ended.
			s.server.deferred.Add(1)
			replies[to] = temporary("the handlers of other recipients have used up the time")
		default:
			replies[to] = s.deliver(from, s.qualify(to), &text)
		}
		status.SetStatus(to, replies[to])
	}
	return temporary("the message was not delivered") // for any recipient without a status
}

func (s *session) deliver(from, to string, text *spool) error {
	if text.err != nil {
		return s.postpone("the disk cannot hold the message", text.err)
	}
	if s.serving.Err() != nil {
		return temporary("the server is stopping")
	}

	ctx, cancel := context.WithTimeout(s.handling, handlerTime)
	defer cancel()
	err := s.workers.ReceiveEmail(ctx,
		email.Incoming{From: from, To: to, Raw: text.reader(), Size: text.size})
	rejection, isRejected := errors.AsType[*email.Rejection](err)
	if d, ok := errors.AsType[*deferral](err); ok {
		return s.postpone(d.cause, err)
	} else if err != nil && !isRejected {
		return s.postpone("the Worker's email handler has failed", err)
	}

	s.server.Meter.NoteLMTP("")
	if isRejected {
		return s.reject(smtp.EnhancedCode{5, 7, 1}, rejection.Reason)
	}
	s.server.accepted.Add(1)
	return nil
}

// reject returns a permanent failure. A reply is one short line of ASCII, whatever the reason has.
func (s *session) reject(code smtp.EnhancedCode, reason string) error {
	s.server.rejected.Add(1)
	line := strings.Map(func(r rune) rune {
		if r < ' ' {
			return ' '
		} else if r > '~' {
			return '?'
		}
		return r
	}, fmt.Sprintf("%.200s", reason))
	return &smtp.SMTPError{Code: 550, EnhancedCode: code, Message: cmp.Or(line, "rejected")}
}

// A deferral is a temporary failure of a message that has reached no handler.
type deferral struct {
	cause string // for the mail server, so it has no details
	err   error
}

func (d *deferral) Error() string { return d.err.Error() }
func (d *deferral) Unwrap() error { return d.err }

// postpone returns a temporary failure. Only the log gets err, because the mail server shows the
// reply to the sender in the end.
func (s *session) postpone(cause string, err error) error {
	s.server.deferred.Add(1)
	if _, isOfWorker := errors.AsType[*email.HandlerError](err); !isOfWorker {
		s.server.Meter.NoteLMTP(cause)
	}
	s.server.Logger.Warn("deferred an email", "cause", cause, "error", err)
	return temporary(cause)
}

func temporary(cause string) error {
	return &smtp.SMTPError{Code: 451, EnhancedCode: smtp.EnhancedCode{4, 3, 0},
		Message: cause + "; try again later"}
}
