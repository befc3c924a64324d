package mail

import (
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/ringfence/ringfence/actor/workers/email"
)

// A stage is a part of the conversation with a relay.
type stage string

const (
	stageConnection stage = "the connection"
	stageTLS        stage = "STARTTLS"
	stageLogin      stage = "the login"
	stageSender     stage = "the sender"
	stageRecipient  stage = "a recipient"
	stageText       stage = "the message"
	stageEnd        stage = "the end of the message"
)

// A failure says why a conversation with the relay ended early.
type failure struct {
	stage stage
	err   error
}

// reply returns the relay's refusal, or nil if it gave none.
func (f *failure) reply() *relayReply {
	if reply, ok := errors.AsType[*relayReply](f.err); ok && reply.code >= 400 {
		return reply
	}
	return nil
}

// isUnknown reports whether the relay may have accepted the message.
func (f *failure) isUnknown() bool { return f.stage == stageEnd && f.reply() == nil }

// isEarly reports whether the relay had seen nothing of the message.
func (f *failure) isEarly() bool {
	return f.stage == stageConnection || f.stage == stageTLS || f.stage == stageLogin
}

// isTooLarge prefers the enhanced code (RFC 3463), because 552 also stands for a full mailbox.
func (f *failure) isTooLarge() bool {
	switch reply := f.reply(); {
	case reply == nil || reply.isTemporary():
		return false
	case reply.enhanced == "" || reply.enhanced == "5.0.0":
		return reply.code == 552 && f.stage != stageRecipient &&
			!recipientWords.MatchString(reply.text())
	default:
		return reply.enhanced == "5.3.4" || reply.enhanced == "5.2.3"
	}
}

// isRelayFull reports whether a limit on connections may be the cause. Postfix and Exim then greet
// with 421, a proxy hangs up, and Microsoft 365 answers the message with 432. Such a message is
// repeated, so this must never be true of an unknown outcome.
func (f *failure) isRelayFull() bool {
	if reply := f.reply(); reply != nil {
		return reply.code == replyClosing || reply.code == 432 ||
			reply.isTemporary() && f.stage == stageConnection
	}
	broken, ok := errors.AsType[*net.OpError](f.err)
	return f.isEarly() && (errors.Is(f.err, io.EOF) || ok && broken.Op != "dial")
}

// summary leaves out the text of a relay's reply, which may have addresses.
func (f *failure) summary() string {
	switch reply := f.reply(); {
	case reply != nil && reply.isOwn:
		return "Ringfence has not submitted the message: " + reply.text()
	case reply != nil && f.stage != stageLogin:
		return fmt.Sprintf("the relay refuses %s with %s", f.stage, reply.codes())
	}
	return fmt.Sprintf("the relay fails at %s: %.300v", f.stage, f.err)
}

// forWorker returns the error that send throws. Programs repeat after E_INTERNAL_SERVER_ERROR, so
// an unknown outcome never has that code.
func (f *failure) forWorker() *email.Error {
	e := &email.Error{Code: "E_INTERNAL_SERVER_ERROR", IsOfMessage: f.isOfMessage(),
		Text: "cannot send the email: " + f.summary()}
	reply := f.reply()
	if reply != nil && !reply.isOwn && f.stage != stageLogin { // that text may quote the password
		e.Text += fmt.Sprintf(" %.300s", reply.text())
	}

	switch {
	case f.isUnknown():
		e.Code = "E_DELIVERY_FAILED"
		e.Text = "the outcome is unknown, and the email may have been sent: " + f.summary()
	case f.isEarly():
		e.IsEarly = true
	case f.isTooLarge():
		e.Code = "E_CONTENT_TOO_LARGE"
	case reply != nil && !reply.isTemporary():
		e.Code = "E_DELIVERY_FAILED"
	}
	return e
}
