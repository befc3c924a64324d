package compose

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
)

// maxReferences ends an exchange between two programs that reply to each other.
const maxReferences = 100

// Received is an incoming message without its field Bcc. It is safe for concurrent use.
type Received struct {
	from, to string
	header   header
	chain    Chain
	rest     *io.SectionReader
	onAnswer func(email.Answer)
}

// Receive reads the header of a message.
func Receive(m email.Incoming) (*Received, error) {
	start := make([]byte, min(m.Size, maxHeader))
	if _, err := io.ReadFull(io.NewSectionReader(m.Raw, 0, m.Size), start); err != nil {
		return nil, fmt.Errorf("cannot read the message: %w", err)
	}

	h, size := parseHeader(start)
	h.remove("bcc")
	rest := io.NewSectionReader(m.Raw, int64(size), m.Size-int64(size))
	return &Received{m.From, m.To, h, readChain(m.From, h, start), rest, m.OnAnswer}, nil
}

// Chain returns the chain for what the handler of m sends.
func (m *Received) Chain() Chain { return m.chain }

// IsBounce reports whether a mail server has written m. An empty sender does not prove that,
// because RFC 3834 allows it for any automatic reply.
func (m *Received) IsBounce() bool {
	author := strings.ToLower(m.header.value("from"))
	return m.from == "" && (m.header.keyword("content-type") == "multipart/report" || author == "" ||
		strings.Contains(author, "mailer-daemon") || strings.Contains(author, "postmaster"))
}

// restoreQuotes changes only the addresses in the envelope of m, which may be nil. Any other text
// that needs quotes is more likely a visitor's typing error.
func (m *Received) restoreQuotes(address string) string {
	if m != nil && (address == m.from || address == m.to) {
		return withQuotes(address)
	}
	return address
}

// NoteAnswer reports a result of Forward or Reply to the message's observer. r may be nil.
func (m *Received) NoteAnswer(r *Result, isReply bool, headers []Custom) {
	if r == nil || m.onAnswer == nil {
		return
	}

	a := email.Answer{Message: r.Message, ID: r.ID, IsReply: isReply}
	for _, h := range headers {
		a.Headers = append(a.Headers, [2]string{h.Name, h.Value})
	}
	m.onAnswer(a)
}

// Size returns the length of the text.
func (m *Received) Size() int { return len(m.header.text()) + int(m.rest.Size()) }

// Open returns a new reader of the text.
func (m *Received) Open() io.Reader {
	return io.MultiReader(bytes.NewReader(m.header.text()), io.NewSectionReader(m.rest.Outer()))
}

// HeaderLines returns the names and values of the fields in turn, each on a line. It leaves out the
// names that the class Headers would refuse.
func (m *Received) HeaderLines() string {
	var lines []string
	for _, f := range m.header {
		if f.name != "" && !strings.ContainsAny(f.name, `"(),/;<=>?@[\]{}`) {
			lines = append(lines, f.name, f.value())
		}
	}
	return strings.Join(lines, "\n")
}

// Forward returns c.Cause for another recipient, with those of the headers that begin with X-.
//
// The envelope's sender is the address that has received it: a foreign one would fail SPF. A bounce
// keeps its empty sender, or its own bounce would come back and be forwarded forever.
func (c Composer) Forward(to string, headers []Custom) (*Result, error) {
	m := c.Cause
	to, err := Address{Email: m.restoreQuotes(to)}.mailbox()
	if err != nil {
		return nil, err
	}
	hop := m.to + " " + to
	if indexFold(m.header.values("x-loop"), hop) >= 0 {
		return nil, invalid("cannot forward the message to %s: %s that does not lead to %s",
			to, textReturned, m.to)
	}
	if m.isEchoOf(to) {
		return nil, Omission("forward() has sent nothing to " + to + ": the message is an " +
			"automatic reply from there")
	}

	var added header
	added.add("X-Loop", hop)
	isDropped := func(c Custom) bool { return !c.isExtension() || c.Value == "" }
	if err := added.addCustom(slices.DeleteFunc(slices.Clone(headers), isDropped)); err != nil {
		return nil, err
	}

	prefix := added.text()
	raw := make([]byte, len(prefix)+m.Size())
	if _, err := io.ReadFull(m.Open(), raw[copy(raw, prefix):]); err != nil {
		return nil, fmt.Errorf("cannot read the message: %w", err)
	}

	r := &Result{email.Message{To: []string{to}, Raw: raw, Worker: c.Worker},
		messageID(c.Unique, to)}
	if m.from != "" {
		r.From = withQuotes(m.to)
		r.ReturnTo = withQuotes(m.from)
	}
	return r, nil
}

// Reply returns an answer to c.Cause. It goes only to the sender, because it needs no binding.
// Call CheckReply first.
func (c Composer) Reply(d Draft) (*Result, error) {
	m := c.Cause
	if !d.IsRaw {
		if err := d.makeReply(m.from); err != nil {
			return nil, err
		}
	}

	r, err := c.address(&d, binding.EmailRules{Destination: withQuotes(m.from)})
	if err != nil {
		return nil, err
	}
	p, err := c.readDraft(&d, r.From)
	if err != nil {
		return nil, err
	}

	if !d.IsRaw {
		p.header.add("In-Reply-To", m.header.value("message-id"))
	}
	if err := p.header.continueThread(m.header); err != nil {
		return nil, err
	}
	return c.finish(r, p, maxSize)
}

// CheckReply returns an Omission if m must get no reply.
func (m *Received) CheckReply() error {
	h := m.header
	_, senderErr := Address{Email: withQuotes(m.from)}.mailbox()

	var why string
	switch {
	case m.from == "" || h.isAutomatic():
		why = "is automatic"
	case cmp.Or(h.keyword("x-auto-response-suppress"), "none") != "none":
		why = "has X-Auto-Response-Suppress"
	case senderErr != nil:
		why = "has no valid sender"
	case h.value("message-id") == "":
		why = "has no Message-ID"
	case strings.Count(h.value("references"), "@") >= maxReferences:
		why = fmt.Sprintf("has %d or more References", maxReferences)
	case m.chain == lastHop:
		why = "is the eighth in a row from Workers"
	default:
		return nil
	}
	return Omission("reply() has sent nothing: the message " + why)
}

// generatedFields are dropped from the headers of a reply, as apiFields are.
var generatedFields = strings.Fields(`content-transfer-encoding content-type date in-reply-to
	message-id mime-version references`)

// makeReply addresses a draft, and applies the rules in which reply differs from send.
func (d *Draft) makeReply(to string) error {
	d.To = []Address{{Email: to}}
	d.Cc, d.Bcc = nil, nil
	if hasControls(d.From.Name) || d.Subject != nil && hasControls(*d.Subject) {
		return errHeaders
	}

	for _, a := range d.Attachments {
		switch {
		case hasControls(a.Filename + a.ContentID):
			return errHeaders
		case a.Disposition == "inline" && a.ContentID == "":
			return errAttachment
		case a.IsString && !isBase64(a.Content):
			return invalid("invalid attachment content")
		}
	}

	var kept []Custom
	for _, c := range d.Headers {
		switch name := strings.ToLower(c.Name); {
		case name == "received" || !fieldName.MatchString(name) || hasControls(c.Value):
			return errHeaders
		case apiFields[name] == "" && !slices.Contains(generatedFields, name):
			kept = append(kept, c)
		}
	}
	d.Headers = kept
	return nil
}

// continueThread checks that h names the original and its references, or else adds the references.
func (h *header) continueThread(original header) error {
	id := original.value("message-id")
	thread := append(strings.Fields(original.value("references")), id)
	given := h.value("references")

	switch {
	case !h.has("in-reply-to"):
		return invalid("no In-Reply-To header found in reply message")
	case h.value("in-reply-to") != id:
		return invalid("In-Reply-To does not match original Message-ID")
	case !h.has("references"):
		h.add("References", strings.Join(thread, " "))
	case slices.ContainsFunc(thread, func(id string) bool { return !strings.Contains(given, id) }):
		return invalid("provided References header is invalid")
	}
	return nil
}
