package bounce

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Bounds of what is read, and of what a Report keeps, in bytes.
const (
	maxRead        = 256 << 10
	maxExplanation = 2 << 10
	maxHeader      = 16 << 10
	maxLine        = 900
	maxDepth       = 3    // of nested parts
	maxFailed      = 1000 // recipients
)

// A Kind classifies a message that has arrived where bounces do.
type Kind int

const (
	Ordinary  Kind = iota // a person may have written it
	Automatic             // a delay notice, a receipt or an out-of-office reply
	Failure
)

// A Report is what a message says about an earlier one. Anybody may have written it, so its
// fields are short, and have no control characters. Each may be empty.
type Report struct {
	Kind   Kind
	ID     string   // its own Message-ID
	Failed []Failed // a Failure has at least one

	text        string   // for people
	explanation []string // the first lines of text
	header      []string // the lines of the returned header
	actions     []string // of RFC 3464, for each recipient
}

var (
	daemon = regexp.MustCompile(`(?i)(^|[<\s"])(mailer-daemon|postmaster)($|[@>\s"])`)
	// harmlessSubject is anchored, because a bounce may quote its message's subject.
	harmlessSubject = regexp.MustCompile(`(?i)^(warning|(message |mail |delivery )?delayed|` +
		`delivery status notification \(delay|out of (the )?office|auto(matic)?[ -]?reply)`)
	failureSubject = regexp.MustCompile(`(?i)^(undeliver|returned mail|` +
		`(mail )?delivery (has )?fail|failure notice)`)
	statusCode = regexp.MustCompile(`(?:^|[\s#(-])([45]\.\d{1,3}\.\d{1,3})(?:$|[\s)])`)
	replyCode  = regexp.MustCompile(`(?:^|\s)([45]\d\d)[ -]`)
	// copyMark precedes the returned message in the plain bounces of Exim, qmail and others.
	copyMark = regexp.MustCompile(`(?im)^ *--+ .*(copy of|original message).*\n\s*`)
)

// IsDaemon reports whether an envelope's sender is one that bounces have.
func IsDaemon(sender string) bool { return sender == "" || daemon.MatchString(sender) }

// Read reads the start of a message from an envelope's sender. It understands the reports of RFC
// 3464, and bounces in plain text.
func Read(sender string, text io.Reader) Report {
	m, err := mail.ReadMessage(io.LimitReader(text, maxRead))
	if err != nil {
		m = &mail.Message{Body: strings.NewReader("")}
	}

	r := Report{ID: cleanLine(m.Header.Get("Message-ID"))}
	r.readPart(m.Header.Get, m.Body, 0)
	r.Kind = r.classify(sender, m.Header)

	if r.Kind == Failure {
		r.completeFailed(m.Header["X-Failed-Recipients"])
	}
	return r
}

func (r *Report) classify(sender string, h mail.Header) Kind {
	mediaType, _, _ := mime.ParseMediaType(h.Get("Content-Type"))
	isReport := mediaType == "multipart/report"
	isAutomatic := !strings.EqualFold(cmp.Or(h.Get("Auto-Submitted"), "no"), "no") ||
		h.Get("X-Autoreply")+h.Get("X-Auto-Response-Suppress")+h.Get("Precedence") != ""
	hasFailed := slices.Contains(r.actions, "failed")

	switch {
	case hasFailed && (isReport || IsDaemon(sender)), h.Get("X-Failed-Recipients") != "":
		return Failure
	case harmlessSubject.MatchString(h.Get("Subject")), isReport && r.actions != nil:
		return Automatic
	case isReport && !strings.Contains(strings.ToLower(h.Get("Content-Type")), "delivery-status"):
		return Automatic // a read receipt, or a complaint
	case IsDaemon(sender) && (isReport || r.header != nil || daemon.MatchString(h.Get("From")) ||
		failureSubject.MatchString(h.Get("Subject"))):
		return Failure
	case isAutomatic:
		return Automatic
	case sender == "": // in doubt, because a silent loss is worse than a false report
		return Failure
	}
	return Ordinary
}

// readPart takes what it can from a damaged or truncated part.
func (r *Report) readPart(field func(string) string, body io.Reader, depth int) {
	if strings.EqualFold(field("Content-Transfer-Encoding"), "base64") {
		body = base64.NewDecoder(base64.StdEncoding, body)
	}

	switch mediaType, params, _ := mime.ParseMediaType(field("Content-Type")); mediaType {
	case "message/delivery-status", "message/global-delivery-status":
		r.readStatus(body)
	case "message/rfc822", "text/rfc822-headers", "message/global", "message/global-headers":
		r.readHeader(body)
	case "", "text/plain":
		r.readText(body)
	default:
		if !strings.HasPrefix(mediaType, "multipart/") || depth == maxDepth {
			return
		}
		parts := multipart.NewReader(body, params["boundary"])
		for p, err := parts.NextPart(); err == nil; p, err = parts.NextPart() {
			r.readPart(p.Header.Get, p, depth+1)
		}
	}
}

func (r *Report) readText(body io.Reader) {
	text, _ := io.ReadAll(body)
	if mark := copyMark.FindIndex(text); mark != nil {
		returned := text[mark[1]:]
		// Exim may add a second line, which says how much of the body follows.
		for bytes.HasPrefix(returned, []byte("--")) {
			_, returned, _ = bytes.Cut(returned, []byte("\n"))
		}
		r.readHeader(bytes.NewReader(bytes.TrimSpace(returned)))
		text = text[:mark[0]]
	}

	if r.explanation == nil {
		r.text = string(text)
		for line := range strings.Lines(cut(string(bytes.TrimSpace(text)), maxExplanation)) {
			r.explanation = append(r.explanation, cleanLine(line))
		}
	}
}

func (r *Report) readHeader(body io.Reader) {
	if r.header != nil {
		return
	}
	for lines := bufio.NewScanner(io.LimitReader(body, maxHeader)); lines.Scan(); {
		line := cleanLine(lines.Text())
		if line == "" {
			return
		}
		r.header = append(r.header, line)
	}
}

// MessageID returns the ID of the returned message, or "".
func (r Report) MessageID() string {
	return cut(find(idField, strings.Join(r.header, "\n")), maxAddress)
}

var idField = regexp.MustCompile(`(?im)^message-id:\s*(<[^<>\s]+>)`)

// A Hop is a forward, as its field X-Loop names it.
type Hop struct{ Receiver, Destination string }

// Hops returns the forwards that the returned message has been through, the latest first.
func (r Report) Hops() (hops []Hop) {
	unfolded := strings.ReplaceAll(strings.Join(r.header, "\n"), "\n ", " ")
	for line := range strings.SplitSeq(unfolded, "\n") {
		if m := hopField.FindStringSubmatch(line); m != nil {
			hops = append(hops, Hop{cut(m[1], maxAddress), cut(m[2], maxAddress)})
		}
	}
	return hops
}

// hopField allows for spaces in quoted local parts.
var hopField = regexp.MustCompile(`(?i)^x-loop: *(.+?@\S+) +(.+@\S+)$`)

// Author returns the address in a message's field From, or "".
func Author(text io.Reader) string {
	m, err := mail.ReadMessage(io.LimitReader(text, maxRead))
	if err != nil {
		return ""
	}
	author, err := mail.ParseAddress(m.Header.Get("From"))
	if err != nil {
		return ""
	}
	return strings.Trim((&mail.Address{Address: author.Address}).String(), "<>")
}

func find(pattern *regexp.Regexp, text string) string {
	if m := pattern.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

func cleanLine(line string) string {
	return strings.TrimRight(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, cut(line, maxLine)), " ")
}

func cut(text string, size int) string {
	return strings.ToValidUTF8(text[:min(len(text), size)], "")
}
