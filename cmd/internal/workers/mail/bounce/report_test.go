package bounce

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

const forwarded = "Received: by mx\nX-Loop: help@example.com\n\tteam@example.org\nSubject: Help\n"

func statusReport(actions ...string) string {
	text := "From: MAILER-DAEMON@example.org\nSubject: Report\nAuto-Submitted: auto-replied\n" +
		"Content-Type: multipart/report; report-type=delivery-status; boundary=b\n\n" +
		"--b\n\nSorry.\n--b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns; mx\n"
	for _, action := range actions {
		text += fmt.Sprintf("\nFinal-Recipient: rfc822; %s@example.org\nAction: %[1]s\n"+
			"Status: 5.2.2\n", action)
	}
	return text + "--b\nContent-Type: message/rfc822\n\n" + forwarded + "\nPrivate\n--b--\n"
}

const (
	eximBounce = `X-Failed-Recipients: team@example.org, boss@example.org
Auto-Submitted: auto-replied
From: Mail Delivery System <Mailer-Daemon@example.org>
Subject: Mail delivery failed: returning message to sender

  team@example.org
    host mx.example.org [10.5.1.20]
    552 5.2.2 Mailbox full

------ This is a copy of the message, including all the headers. ------
------ The body of the message is 200000 characters long; only the first
------ 100000 or so are included here.

` + forwarded + "\nPrivate\n"
	qmailBounce = "From: MAILER-DAEMON@example.org\nSubject: failure notice\n\n" +
		"Remote host said: 550 no\n\n--- Below this line is a copy of the message.\n\n" +
		forwarded + "\nPrivate\n"
)

func TestFailuresAreRead(t *testing.T) {
	large := strings.Replace(statusReport("failed"), "Private", strings.Repeat("x\n", maxRead), 1)
	for _, c := range []struct{ text, recipient, status string }{
		{statusReport("delayed", "failed"), "failed@example.org", "5.2.2"},
		{large, "failed@example.org", "5.2.2"},
		{eximBounce, "team@example.org", "5.2.2"},
		{qmailBounce, "", "550"},
	} {
		r := Read("", strings.NewReader(strings.ReplaceAll(c.text, "\n", "\r\n")))
		first := Failed{Recipient: c.recipient, Status: c.status}
		hops := []Hop{{"help@example.com", "team@example.org"}}
		if r.Kind != Failure || r.Failed[0] != first || !slices.Equal(r.Hops(), hops) {
			t.Errorf("%.80q: got %+v", c.text, r)
		}

		notice := r.Notice(base, "ann@example.org", "unique", now)
		if back := Read("", bytes.NewReader(notice)); back.Kind != Failure ||
			!slices.Equal(back.Hops(), hops) || bytes.Contains(notice, []byte("Private")) {
			t.Errorf("%.80q: the notice is\n%s", c.text, notice)
		}
	}
}

func TestEveryFailedRecipientIsRead(t *testing.T) {
	// The first group is as Postfix writes it. The second has a diagnosis that is not folded.
	const status = `Content-Type: message/delivery-status

Reporting-MTA: dns; mx

Final-Recipient: rfc822; ann@example.org
Original-Recipient: rfc822;ann@example.org
Action: failed
Status: 5.1.1
Diagnostic-Code: smtp; 550 5.1.1 <ann@example.org>: Recipient address
    rejected: User unknown

Final-Recipient: RFC822;
 <bob@example.org>
Diagnostic-Code: smtp; 552-The mailbox
552 is full
Action: Failed (for good)
Status: 5.2.2


Final-Recipient: rfc822; joe@example.org
Action: delayed
Status: 4.4.1

Final-Recipient: rfc822; eve@example.org
Action: failed
Status: 5.7.1`
	const plain = `X-Failed-Recipients: ann@example.org,
  bob@example.org
X-Failed-Recipients: eve@example.org

  ann@example.org
    550 5.1.1 Unknown
  bob@example.org
    552 5.2.2 Full
  eve@example.org
    554 5.7.1 Denied
`
	const want = "[{ann@example.org 5.1.1} {bob@example.org 5.2.2} {eve@example.org 5.7.1}]"
	for _, text := range []string{status, plain} {
		r := Read("", strings.NewReader(strings.ReplaceAll(text, "\n", "\r\n")))
		back := Read("", bytes.NewReader(r.Notice(base, "ann@example.org", "unique", now)))
		if fmt.Sprint(r.Failed) != want || fmt.Sprint(back.Failed) != want {
			t.Errorf("%.30q: got %v, and %v in the notice", text, r.Failed, back.Failed)
		}
	}
}

func TestOnlyFailuresCountAsFailures(t *testing.T) {
	const daemon = "From: Mailer-Daemon@example.org\n"
	for _, c := range []struct {
		sender, text string
		want         Kind
	}{
		{"", statusReport("delayed"), Automatic},
		{"", statusReport("delivered"), Automatic},
		{"", daemon + "Subject: Warning: message 1 delayed 24 hours\n\nSorry", Automatic},
		{"", "From: bob@example.org\nAuto-Submitted: auto-replied\n\nOn holiday", Automatic},
		{"", "From: bob@example.org\nSubject: Automatic reply: Help\n\nOn holiday", Automatic},
		{"", "Content-Type: multipart/report; report-type=disposition-notification\n\n", Automatic},
		{"bob@example.org", "Auto-Submitted: auto-replied\n\nOn holiday", Automatic},
		{"bob@example.org", "Subject: Re\n\n--- Original Message ---\n" + forwarded, Ordinary},
		{"bob@example.org", daemon + "\nBuy this", Ordinary},
		{"postmaster@example.org", statusReport("failed"), Failure},
		{"", daemon + "Subject: Undeliverable: Out of office\n\nSorry", Failure},
		{"", "no header at all", Failure},
		{"", "Auto-Submitted: auto-replied\nSubject: Undeliverable: Help\n\n550 5.1.1", Failure},
		{"bob@example.org", "Subject: Undeliverable parcel\n\nWhere is it?", Ordinary},
		{"", daemon + "Subject: Message delayed\n\nSorry", Automatic},
	} {
		if got := Read(c.sender, strings.NewReader(c.text)).Kind; got != c.want {
			t.Errorf("%.80q from <%s>: got %d, want %d", c.text, c.sender, got, c.want)
		}
	}
}

func FuzzReport(f *testing.F) {
	for _, text := range []string{statusReport("failed"), eximBounce, qmailBounce,
		"\n" + strings.Repeat("a\n", 5000) + "-- copy of\n" + strings.Repeat("b\n", 20000)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r := Read("", strings.NewReader(text))
		r.Hops()
		notice := r.Notice(base, "ann@example.org", "unique", now)
		if len(notice) > 32<<10+len(r.Failed)*2*maxAddress {
			t.Errorf("the notice has %d bytes", len(notice))
		}
		for line := range bytes.SplitSeq(notice, []byte("\r\n")) {
			if len(line) > 998 || bytes.ContainsAny(line, "\r\n\x00") {
				t.Errorf("the notice has the line %q", line)
			}
		}
	})
}
