package compose

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
)

// Cloudflare's limits of a message.
const (
	maxSize        = 5 << 20
	maxRecipients  = 50
	maxAttachments = 32
	maxSubject     = 998 // characters
)

// A Draft is the argument of send or reply.
type Draft struct {
	From        Address
	To, Cc, Bcc []Address

	// IsRaw says that Raw has the whole text, and replaces the fields below.
	IsRaw bool
	Raw   []byte `json:"-"`

	ReplyTo     []Address
	Subject     *string
	Text, HTML  string
	Headers     []Custom
	Attachments []Attachment
}

// A Composer makes one message.
type Composer struct {
	Worker  string
	Domains email.Domains
	Now     time.Time
	Unique  string // random letters and digits, for the message's ID and boundaries

	Chain Chain     // of the incoming message for which the code runs
	Cause *Received // that message, if the code is its handler; otherwise nil
}

// A Result is ready for the relay.
type Result struct {
	email.Message
	ID string
}

// Send returns the message for a call of a binding.
func (c Composer) Send(d Draft, rules binding.EmailRules) (*Result, error) {
	if d.IsRaw && len(d.To) == 0 && rules.Destination != "" {
		d.To = []Address{{Email: rules.Destination}}
	}
	r, err := c.address(&d, rules)
	if err != nil {
		return nil, err
	}

	p, err := c.readDraft(&d, r.From)
	if d.IsRaw && p.header.value("message-id") == "" { // Wrangler reports this first
		return nil, invalid("invalid message-id")
	}
	if err != nil {
		return nil, err
	}

	// Cloudflare allows more for verified destinations. Here, the Wrangler file vouches for them.
	limit := maxSize
	if rules.Destination != "" || rules.Destinations != nil {
		limit = email.MaxIncoming
	}
	return c.finish(r, p, limit)
}

// address returns a Result without its text.
func (c Composer) address(d *Draft, rules binding.EmailRules) (*Result, error) {
	d.From.Email = c.Cause.restoreQuotes(d.From.Email)
	for _, list := range [][]Address{d.To, d.Cc, d.Bcc, d.ReplyTo} {
		for i := range list {
			list[i].Email = c.Cause.restoreQuotes(list[i].Email)
		}
	}

	from, err := d.From.mailbox()
	recipients := slices.Concat(d.To, d.Cc, d.Bcc)
	switch {
	case d.From.Email == "":
		return nil, refuse("E_FIELD_MISSING", `Email must have a sender in "from".`)
	case err != nil:
		return nil, err
	case !allows(rules.Senders, from):
		return nil, refuse("E_SENDER_NOT_VERIFIED", "email from %s not allowed", from)
	case !c.Domains.Has(from):
		return nil, refuse("E_SENDER_NOT_VERIFIED", "cannot send from %s: --email-domains does "+
			"not list its domain; add it there, or use another sender", from)
	case len(recipients) == 0:
		return nil, refuse("E_FIELD_MISSING",
			`Email must have at least one recipient in "to", "cc", or "bcc".`)
	case len(recipients) > maxRecipients:
		return nil, refuse("E_TOO_MANY_RECIPIENTS", "Email has %d recipients, maximum is %d.",
			len(recipients), maxRecipients)
	}

	r := &Result{email.Message{From: from, Worker: c.Worker}, messageID(c.Unique, from)}
	for _, a := range recipients {
		switch to, err := a.mailbox(); {
		case err != nil:
			return nil, err
		case !allows(rules.Destinations, to) || !allows([]string{cmp.Or(rules.Destination, to)}, to):
			return nil, refuse("E_RECIPIENT_NOT_ALLOWED", "email to %s not allowed", to)
		case !slices.Contains(r.To, to):
			r.To = append(r.To, to)
		}
	}

	if c.Chain != "" {
		chain, err := c.Chain.extend(r.To)
		if err != nil {
			return nil, err
		}
		r.ID = messageID(chain.mark(c.Unique), from)
	}
	return r, nil
}

func allows(list []string, mailbox string) bool {
	return list == nil || slices.ContainsFunc(list, func(allowed string) bool {
		return strings.EqualFold(withASCIIDomain(allowed), mailbox)
	})
}

func messageID(unique, mailbox string) string {
	return "<" + unique + "@" + domainOf(mailbox) + ">"
}

func (c Composer) readDraft(d *Draft, from string) (part, error) {
	switch {
	case d.IsRaw:
		return readRaw(d.Raw, from)
	case d.Subject == nil:
		return part{}, refuse("E_FIELD_MISSING", `Email must have a "subject".`)
	case utf8.RuneCountInString(*d.Subject) > maxSubject:
		return part{}, invalid("the subject has more than %d characters", maxSubject)
	case len(d.Attachments) > maxAttachments:
		return part{}, refuse("E_TOO_MANY_ATTACHMENTS", "Email has %d attachments, maximum is %d.",
			len(d.Attachments), maxAttachments)
	}

	var h header
	err := cmp.Or(h.addAddresses("From", d.From), h.addAddresses("To", d.To...),
		h.addAddresses("Cc", d.Cc...), h.addAddresses("Reply-To", d.ReplyTo...),
		h.addCustom(d.Headers))
	if err != nil {
		return part{}, err
	}
	h.addText("Subject", *d.Subject)
	h.add("MIME-Version", "1.0")

	p, err := d.content(c.Unique)
	p.header = append(h, p.header...)
	return p, err
}

// readRaw checks a text that the Worker has written. Its one From must be the envelope's sender.
// Readers see only that field, so it would otherwise evade the rules for senders.
// The part has its header even after an error.
func readRaw(raw []byte, from string) (part, error) {
	raw = withCRLF(raw)
	h, size := parseHeader(raw)
	body, hasBody := bytes.CutPrefix(raw[size:], []byte("\r\n"))
	author, _ := Address{Email: h.value("from")}.mailbox() // an invalid one does not match

	switch {
	case !strings.EqualFold(author, from) || len(h.values("from")) > 1:
		return part{header: h}, invalid("From: header does not match mail from")
	case h.has("received") || size >= maxHeader:
		return part{header: h}, errHeaders
	case !hasBody:
		return part{header: h}, invalid("could not find end of email headers")
	case h.has(""):
		return part{header: h}, invalid("email header block contains an invalid field")
	}
	return part{h, func(b *bytes.Buffer) { b.Write(body) }}, nil
}

// finish gives r its text.
func (c Composer) finish(r *Result, p part, limit int) (*Result, error) {
	p.header.remove("bcc", "resent-bcc", "message-id")
	p.header.add("Message-ID", r.ID)
	if !p.header.has("date") {
		p.header.add("Date", c.Now.UTC().Format(time.RFC1123Z))
	}
	if c.Chain.isAutomatic() {
		p.header.markAutomatic(r.ID)
	}

	var b bytes.Buffer
	p.write(&b)
	if b.Len() > limit {
		return nil, ErrTooLarge
	}
	r.Raw = b.Bytes()
	return r, nil
}
