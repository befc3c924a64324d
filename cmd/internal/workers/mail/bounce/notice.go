package bounce

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"
)

// Notice returns a report of RFC 3464 that tells the first sender of a forward about a Failure.
// address is the one that the bounce has reached, and unique has random letters and digits.
//
// The bounce itself is not passed on. Whoever has seen a signed address could then send any
// message through the cluster, and a foreign From would fail DMARC.
func (r Report) Notice(address, to, unique string, now time.Time) []byte {
	_, domain, _ := strings.Cut(address, "@")

	var b strings.Builder
	write := func(lines ...string) {
		for _, line := range lines {
			b.WriteString(line + "\r\n")
		}
	}
	writePart := func(mediaType string, lines ...string) {
		write("", "--"+unique, "Content-Type: "+mediaType, "")
		for _, line := range lines {
			write(strings.Map(toASCII, line))
		}
	}

	write(fmt.Sprintf("From: Mail Delivery System <MAILER-DAEMON@%s>", domain),
		"To: <"+to+">",
		"Subject: Undelivered Mail Returned to Sender",
		"Date: "+now.UTC().Format(time.RFC1123Z),
		fmt.Sprintf("Message-ID: <%s@%s>", unique, domain),
		"Auto-Submitted: auto-replied",
		"MIME-Version: 1.0",
		"Content-Type: multipart/report; report-type=delivery-status;",
		" boundary="+unique)

	text := []string{"Your message was forwarded, and could not be delivered.", ""}
	for _, line := range r.explanation {
		text = append(text, "> "+line)
	}
	writePart("text/plain; charset=us-ascii", text...)
	status := []string{"Reporting-MTA: dns; " + domain}
	for _, f := range r.Failed {
		status = append(status, "", "Final-Recipient: rfc822; "+cmp.Or(f.Recipient, "unknown"),
			"Action: failed", "Status: "+cmp.Or(find(statusCode, f.Status), "5.0.0"))
	}
	writePart("message/delivery-status", status...)
	if r.header != nil {
		writePart("text/rfc822-headers", r.header...)
	}
	write("", "--"+unique+"--")
	return []byte(b.String())
}

// toASCII keeps a notice deliverable to servers without 8BITMIME.
func toASCII(r rune) rune {
	if r > unicode.MaxASCII {
		return '?'
	}
	return r
}
