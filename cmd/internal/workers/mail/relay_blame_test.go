package mail

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/email"
)

func TestOnlyARecipientOrTheContentExcusesAFailure(t *testing.T) {
	for isOfMessage, replies := range map[bool][]string{
		true: {
			"MAIL 552 5.3.4 Message size exceeds fixed limit",
			"RCPT 550 5.1.1 <b@example.org>: Recipient address rejected: User unknown",
			"RCPT 450 4.1.2 <b@example.og>: Recipient address rejected: Domain not found",
			"RCPT 556 5.1.10 <b@example.org>: Recipient address rejected: no mail accepted",
			"RCPT 501 5.1.3 Bad recipient address syntax",
			"RCPT 504 5.5.2 <sender@b>: Recipient address rejected: need fully-qualified address",
			"RCPT 552 5.2.2 Quota exceeded",
			"RCPT 452 4.2.2 Try later",
			"RCPT 450 4.2.0 <b@example.org>: Recipient address rejected: Greylisted",
			"RCPT 451 4.7.1 Greylisting in action, please come back later",
			"RCPT 550 Unrouteable address",
			"RCPT 550 Unknown user",
			"RCPT 501 <b@>: domain missing or malformed",
			". 552 Message size exceeds maximum permitted",
			". 554 5.3.4 Message too big for system",
			". 552 5.2.2 Mailbox full",
			". 554 5.7.1 Spam message rejected",
			". 550 5.7.1 message content rejected",
			". 550 Classified as spam (score 12.0)",
			". 554 5.6.0 Invalid message",
		},
		false: {
			" 554 5.7.1 No spam here",
			"AUTH 552 5.1.1 No such user",
			"MAIL 550 5.1.1 User unknown",
			"RCPT 451 4.3.5 <greylist@example.org>: Recipient address rejected: Server problem",
			"RCPT 451 4.3.0 <b@example.org>: Temporary lookup failure",
			"RCPT 451 4.7.1 Service unavailable - try again later",
			"RCPT 451 Temporary local problem - please try later",
			"RCPT 452 4.3.1 Insufficient system storage",
			"RCPT 550 relay not permitted",
			"RCPT 554 5.7.1 <b@example.org>: Relay access denied",
			"RCPT 454 4.7.1 <b@example.org>: Relay access denied",
			"RCPT 530 Authentication required",
			"RCPT 504 5.5.2 <localhost>: Helo command rejected: need fully-qualified hostname",
			"RCPT 550 5.1.0 <a@example.com>: Sender address rejected: User unknown",
			"RCPT 450 4.1.8 <a@example.com>: Sender address rejected: Domain not found",
			"RCPT 550-Unrouteable address\r\n550 Sender verify failed",
			"DATA 554 5.7.1 Client host [192.0.2.1] blocked for spam",
			". 554 5.7.1 Blocked using zen.spamhaus.org",
			". 554 5.2.2 mailbox full", // the sender's, at Microsoft 365
			". 554 Message rejected: Email address is not verified",
			". 451 4.3.0 The spam filter is down",
			". 552 5.7.0 Daily quota exceeded",
		},
	} {
		for _, line := range replies {
			var f fakeRelay
			verb, reply, _ := strings.Cut(line, " ")
			f.replies.Store(verb, reply)
			e, ok := errors.AsType[*email.Error](f.client(Plaintext).Send(t.Context(), letter))
			if !ok || e.IsOfMessage != isOfMessage {
				t.Errorf("%s: got %#v", line, e)
			}
		}
	}
}
