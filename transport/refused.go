package transport

import (
	"errors"
	"fmt"
	"strings"
)

// Code is the reason for a refusal, in a response or in the answer to a handshake. With it,
// programs need not parse the text. The numbers are sent between nodes, so they never change. A
// node may receive codes that it does not know.
type Code uint8

const (
	CodeOther        Code = iota // only the text says why
	CodeBusy                     // the same request may succeed soon
	CodeNotSequencer             // another node runs the sequencer
	CodeNoMember                 // the requesting node is no longer a member of the cluster
	CodeMismatch                 // the requesting node cannot join as it is configured
	CodeInUse                    // another process runs with the same identity
	CodeUntrusted                // a certificate is missing or wrong
	CodeForbidden                // the role in the sender's certificate does not allow this
	CodeGone                     // the view that the request goes on reading has ended
)

// Refused is the error with which a node refuses a request.
type Refused struct {
	Code Code
	Text string
	// Handshake says that the connection was refused, so no node has seen the request.
	Handshake bool
}

// Answer returns the refusal in err, if that is a node's answer to a request. A refused handshake
// is none: the node may be stopping, or another one may have its address.
func Answer(err error) (*Refused, bool) {
	e, ok := errors.AsType[*Refused](err)
	return e, ok && !e.Handshake
}

func (e *Refused) Error() string { return e.Text }

// Refuse returns a *Refused.
func Refuse(c Code, format string, args ...any) error {
	return &Refused{Code: c, Text: fmt.Sprintf(format, args...)}
}

// CodeOf returns the code of the *Refused in err, or CodeOther.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Refused](err); ok {
		return e.Code
	}
	return CodeOther
}

// Transient reports whether a request has failed for a reason that may pass: no node has answered,
// or the one that has is busy or starting.
func Transient(err error) bool {
	if _, ok := errors.AsType[final](err); ok {
		return false
	}
	e, ok := errors.AsType[*Refused](err)
	switch {
	case !ok:
		return true
	case e.Handshake:
		return e.Code != CodeUntrusted && e.Code != CodeForbidden
	}
	return e.Code == CodeBusy || e.Code == CodeNotSequencer ||
		strings.HasPrefix(e.Text, "the cluster is forming")
}

// UnknownRequest reports whether a node has refused a request because it does not know its name.
// There is no code for that. With TLS, a node takes such a name for one that only nodes may send.
func UnknownRequest(err error) bool {
	e, ok := Answer(err)
	return ok && (strings.Contains(e.Text, "is not known here") ||
		strings.HasSuffix(e.Text, "one of the roles node"))
}

// refused returns the error for a peer's text and code, or nil if the text is empty.
func refused(text string, code Code, handshake bool) error {
	if text == "" {
		return nil
	}
	return &Refused{Code: code, Text: text, Handshake: handshake}
}

// Err returns why the peer refused, as a *Refused, or nil.
func (p *Response) Err() error { return refused(p.Error, p.Code, false) }

// Err returns why the peer refused, as a *Refused, or nil.
func (h *HelloReply) Err() error { return refused(h.Error, h.Code, true) }
