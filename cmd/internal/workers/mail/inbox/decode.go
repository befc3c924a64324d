package inbox

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"net/textproto"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/email"
)

const (
	maxDepth       = 10 // of parts within parts
	maxAttachments = 100
)

// decoded is a message as a reader sees it. In Raw, a link may be escaped or split across lines.
type decoded struct {
	From        string       `json:"from"`
	To          []string     `json:"to"`
	Subject     string       `json:"subject"`
	Text        string       `json:"text"`
	HTML        string       `json:"html"`
	Attachments []attachment `json:"attachments"`
	Raw         string       `json:"raw"`
}

type attachment struct {
	Filename string `json:"filename"`
	Type     string `json:"type"`
	Size     int    `json:"size"`
}

// decode returns as much of a message as it can read. Raw has the rest.
func decode(m email.Message) *decoded {
	d := &decoded{From: m.From, To: m.To, Attachments: []attachment{}, Raw: string(m.Raw)}
	if parsed, err := mail.ReadMessage(bytes.NewReader(m.Raw)); err == nil {
		d.Subject = decodeWords(parsed.Header.Get("Subject"))
		d.addPart(textproto.MIMEHeader(parsed.Header), parsed.Body, 0)
	}
	return d
}

func (d *decoded) addPart(h textproto.MIMEHeader, body io.Reader, depth int) {
	kind, params, _ := mime.ParseMediaType(cmp.Or(h.Get("Content-Type"), "text/plain"))
	if strings.HasPrefix(kind, "multipart/") && depth < maxDepth {
		parts := multipart.NewReader(body, params["boundary"])
		for p, err := parts.NextRawPart(); err == nil; p, err = parts.NextRawPart() {
			d.addPart(p.Header, p, depth+1)
		}
		return
	}

	switch strings.ToLower(h.Get("Content-Transfer-Encoding")) {
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	case "quoted-printable":
		body = quotedprintable.NewReader(body)
	}
	content, _ := io.ReadAll(body)
	_, disposition, _ := mime.ParseMediaType(h.Get("Content-Disposition"))
	name := decodeWords(cmp.Or(disposition["filename"], params["name"]))

	switch {
	case name == "" && kind == "text/plain" && d.Text == "":
		d.Text = strings.ReplaceAll(string(content), "\r\n", "\n")
	case name == "" && kind == "text/html" && d.HTML == "":
		d.HTML = strings.ReplaceAll(string(content), "\r\n", "\n")
	case len(d.Attachments) < maxAttachments:
		d.Attachments = append(d.Attachments, attachment{name, kind, len(content)})
	}
}

func decodeWords(text string) string {
	if plain, err := new(mime.WordDecoder).DecodeHeader(text); err == nil {
		return plain
	}
	return text
}
