package email

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/email/idn"
)

// MaxIncoming is the size of the largest message that a Worker receives, in bytes.
const MaxIncoming = 25 << 20

// A Message is on its way to the relay.
type Message struct {
	From string   // the envelope's sender; empty if no bounce may follow
	To   []string // the envelope's recipients, also the hidden ones
	Raw  []byte   // the text, as RFC 5322 defines it

	Worker   string // that sends it
	ReturnTo string // the first sender of a forward, to whom its bounce belongs; otherwise empty
}

// An Incoming is a message for one recipient.
type Incoming struct {
	From, To string      // the envelope; From is empty in a bounce
	Raw      io.ReaderAt // the text, which the handler and each forward read from its start
	Size     int64       // of Raw, in bytes

	// OnAnswer, if not nil, sees each forward and reply before the relay does. Calls may overlap.
	OnAnswer func(Answer)
}

// An Answer is a forward of an Incoming, or a reply to it.
type Answer struct {
	Message
	ID      string // as the handler gets it
	IsReply bool
	Headers [][2]string // that the handler has passed to forward
}

// ErrNoHandler is in the failure of a Worker that shows no handler email.
var ErrNoHandler = errors.New("add the method email to the default export")

// A Relay takes the messages of Workers.
type Relay interface {
	// Send returns nil once the relay has accepted the message. It never sends the message again
	// when the outcome is unknown. It bounds its own time.
	Send(ctx context.Context, m Message) error
}

// An Error says why a message was not sent. The Worker sees both fields.
type Error struct {
	Code string // one of Cloudflare's, such as E_DELIVERY_FAILED
	Text string

	// IsOfMessage says that the cause is this message's recipient or content, as after a visitor's
	// typing error. Such a failure does not show that sending is broken.
	IsOfMessage bool
	// IsEarly says that the connection or the login has failed. The relay's probe reports that,
	// because it also sees the repair without a further message.
	IsEarly bool
}

func (e *Error) Error() string { return e.Text }

// A Rejection is a permanent failure to receive: the handler called setReject, or no Worker has the
// address. Every other error is temporary, so that the mail server keeps the message.
type Rejection struct{ Reason string }

func (r *Rejection) Error() string { return r.Reason }

// A HandlerError is a failure to receive that the Worker's own code has caused.
type HandlerError struct{ Err error }

func (e *HandlerError) Error() string { return e.Err.Error() }
func (e *HandlerError) Unwrap() error { return e.Err }

// Domains lists the domains that Workers may send from and receive for. "*" stands for all.
type Domains []string

// Has reports whether the domain of the address is listed. A subdomain needs its own entry. An
// international domain also matches its entry in ASCII.
func (d Domains) Has(address string) bool {
	at := strings.LastIndexByte(address, '@')
	ascii := idn.ToASCII(address[at+1:])
	return at >= 0 && slices.ContainsFunc(d, func(domain string) bool {
		return domain == "*" || strings.EqualFold(domain, address[at+1:]) ||
			strings.EqualFold(domain, ascii)
	})
}
