//go:build slow

package workerstest

import (
	"errors"
	"strings"
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

func TestPostfixTakesThePostmasterAndForgetsARefusal(t *testing.T) {
	recipe := pagetest.FindPart(t, pagetest.Read(t, manual+"email.md"), "addresses")
	settings := pagetest.FindAll(`postconf '(.*)'`, recipe)
	// This test is a stranger to Postfix, and the node needs to send nothing.
	s := startMailSite(t, "", append(settings, "mynetworks =", "address_verify_poll_delay = 1s",
		"address_verify_poll_count = 30")...)
	if s == nil {
		return
	}
	s.deployHandler("desk", "help@example.com", "")
	send := func(to string) error { return sendSMTP("ann@example.org", to, "Subject: hi\n\nhi\n") }

	check(t, send("Postmaster@example.com"))
	err := send("sales@example.com")
	if reply, ok := errors.AsType[*smtp.SMTPError](err); !ok || reply.Code != 550 {
		t.Fatalf("got %v, want 550", err)
	}

	s.deployHandler("sales", "sales@example.com", "")
	cmdtest.EventuallyWithin(t, patience, "the new address", func() bool {
		return send("sales@example.com") == nil
	})
	s.settle()
	if got := s.mailbox("ops@example.org"); len(got) != 1 {
		t.Errorf("the postmaster has got %+v", got)
	}
}

func TestPostfixReportsEveryFailedRecipient(t *testing.T) {
	s := startMailSite(t, bounceAddress)
	if s == nil {
		return
	}
	failed := []string{"full-a@example.org", "full-b@example.org", "full-c@example.org"}
	s.deployHandler("desk", "help@example.com", `await env.EMAIL.send({ from: m.to, subject: "Hi",
		to: ["team@example.org", "`+strings.Join(failed, `", "`)+`"] });`)
	s.write("ann@example.org", "help@example.com", "help")
	s.settle()

	kept := s.keptErrors("desk")
	for _, to := range failed {
		kept.says("an email to " + to + ` has bounced with status 5\.2\.2`)
	}
}
