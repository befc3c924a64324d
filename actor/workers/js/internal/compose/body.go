package compose

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net/url"
	"slices"
	"strings"
)

const (
	maxLabel     = 255  // bytes of an attachment's type or ID
	maxFilename  = 2048 // bytes
	sectionBytes = 18   // of a file name, which fill a line when escaped
	base64Line   = 57   // bytes that fill a line
)

// An Attachment is a file of a Draft.
type Attachment struct {
	Filename, Type, Disposition, ContentID string

	Content []byte `json:"-"`
	// IsString says that Content is Base64 or text: see decode.
	IsString bool
}

// A part is a MIME entity. Writes to a bytes.Buffer cannot fail.
type part struct {
	header    header
	writeBody func(*bytes.Buffer)
}

func (p part) write(b *bytes.Buffer) {
	b.Write(p.header.text())
	b.WriteString("\r\n")
	p.writeBody(b)
}

// content returns the texts and the attachments as one part. unique occurs in none of them.
func (d *Draft) content(unique string) (part, error) {
	var texts []part
	if d.Text != "" || d.HTML == "" {
		texts = append(texts, textPart("text/plain", d.Text))
	}
	if d.HTML != "" {
		texts = append(texts, textPart("text/html", d.HTML))
	}

	related := []part{joinParts("alternative", unique, texts)}
	var files []part
	for _, a := range d.Attachments {
		switch p, err := a.part(); {
		case err != nil:
			return part{}, err
		case a.Disposition == "inline" && a.ContentID != "" && d.HTML != "":
			related = append(related, p)
		default:
			files = append(files, p)
		}
	}

	all := slices.Insert(files, 0, joinParts("related", unique, related))
	return joinParts("mixed", unique, all), nil
}

func textPart(mediaType, text string) (p part) {
	p.header.add("Content-Type", mediaType+"; charset=utf-8")
	p.header.add("Content-Transfer-Encoding", "quoted-printable")
	p.writeBody = func(b *bytes.Buffer) {
		w := quotedprintable.NewWriter(b)
		_, _ = w.Write(withCRLF([]byte(text)))
		_ = w.Close()
	}
	return p
}

// joinParts returns a single part as it is.
func joinParts(subtype, unique string, parts []part) (p part) {
	if len(parts) == 1 {
		return parts[0]
	}

	boundary := "=_" + subtype + "_" + unique
	params := map[string]string{"boundary": boundary}
	if subtype == "related" {
		params["type"], _, _ = strings.Cut(parts[0].header.value("content-type"), ";")
	}

	p.header.add("Content-Type", mime.FormatMediaType("multipart/"+subtype, params))
	p.writeBody = func(b *bytes.Buffer) {
		for _, inner := range parts {
			b.WriteString("--" + boundary + "\r\n")
			inner.write(b)
			b.WriteString("\r\n")
		}
		b.WriteString("--" + boundary + "--\r\n")
	}
	return p
}

func (a Attachment) part() (p part, _ error) {
	disposition := cmp.Or(a.Disposition, "attachment")
	mediaType, params, err := mime.ParseMediaType(cmp.Or(a.Type, "application/octet-stream"))
	if err != nil || !strings.Contains(mediaType, "/") ||
		disposition != "attachment" && disposition != "inline" ||
		max(len(a.Type), len(a.ContentID)) > maxLabel {
		return p, errAttachment
	}
	if len(a.Filename) > maxFilename {
		return p, invalid("the name of an attachment has more than %d bytes", maxFilename)
	}

	content, isLiteral := a.decode()
	if isLiteral && strings.HasPrefix(mediaType, "text/") {
		params["charset"] = "utf-8"
	}

	p.header.add("Content-Type", mime.FormatMediaType(mediaType, params))
	p.header.add("Content-Disposition", formatDisposition(disposition, oneLine(a.Filename)))
	if a.ContentID != "" {
		p.header.add("Content-ID", "<"+strings.Trim(a.ContentID, "<>")+">")
	}

	if mediaType == "message/rfc822" { // RFC 2046 forbids Base64 here
		p.header.add("Content-Transfer-Encoding", "8bit")
		p.writeBody = func(b *bytes.Buffer) { b.Write(withCRLF(content)) }
	} else {
		p.header.add("Content-Transfer-Encoding", "base64")
		p.writeBody = func(b *bytes.Buffer) { writeBase64(b, content) }
	}
	return p, nil
}

// formatDisposition splits a long file name into the sections of RFC 2231, which package mime only
// reads.
func formatDisposition(disposition, filename string) string {
	if filename == "" {
		return disposition
	}
	whole := mime.FormatMediaType(disposition, map[string]string{"filename": filename})
	if len(whole)-len(disposition) <= foldAt {
		return whole
	}

	sections := []string{disposition}
	charset := "utf-8''"
	for i, piece := range splitText(filename, sectionBytes) {
		escaped := strings.ReplaceAll(url.QueryEscape(piece), "+", "%20")
		sections = append(sections, fmt.Sprintf("filename*%d*=%s%s", i, charset, escaped))
		charset = ""
	}
	return strings.Join(sections, "; ")
}

func writeBase64(b *bytes.Buffer, content []byte) {
	b.Grow(len(content) * 7 / 5)
	for line := range slices.Chunk(content, base64Line) {
		b.Write(base64.StdEncoding.AppendEncode(b.AvailableBuffer(), line))
		b.WriteString("\r\n")
	}
}
