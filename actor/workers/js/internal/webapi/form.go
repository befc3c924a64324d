package webapi

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"io"
	"mime"
	"mime/multipart"
	"net/textproto"
	"regexp"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// What workerd says about a body that is no form.
const (
	otherType = "Unrecognized Content-Type header value. FormData can only parse the following " +
		"MIME types: multipart/form-data, application/x-www-form-urlencoded"
	noBoundary = "No boundary string in Content-Type header. The multipart/form-data MIME type " +
		"requires a boundary parameter, e.g. 'Content-Type: multipart/form-data; " +
		`boundary="abcd"'. See RFC 7578, section 4.`
	noFirstBoundary = "No initial boundary string (or you have a truncated message)."
	noNextBoundary  = "No subsequent boundary string after multipart message."
	noDisposition   = "No valid Content-Disposition header found in FormData part."
	noName          = "Content-Disposition header in FormData part is missing a name."
)

// boundaryOf also takes what clients send and mime.ParseMediaType refuses, such as a bare =.
var boundaryOf = regexp.MustCompile(`(?i);\s*boundary=(?:"([^"]+)"|([^";\s]+))`)

// parseForm returns a form, or the text of an error.
func parseForm(a engine.Args) (any, error) {
	media, _, _ := strings.Cut(a.Text(0), ";")
	switch strings.ToLower(strings.TrimSpace(media)) {
	case "application/x-www-form-urlencoded":
		return parseQuery(engine.Args{a.Bytes(1)})
	case "multipart/form-data":
		if m := boundaryOf.FindStringSubmatch(a.Text(0)); m != nil {
			return parseMultipart(a.Bytes(1), m[1]+m[2]), nil
		}
		return noBoundary, nil
	}
	return otherType, nil
}

func parseMultipart(body []byte, boundary string) any {
	if !bytes.Contains(body, []byte("--"+boundary)) {
		return noFirstBoundary
	}
	// The reader takes a body that ends within the headers of a part for a complete one.
	if !bytes.Contains(body, []byte("--"+boundary+"--")) {
		return noNextBoundary
	}
	entries := []any{}
	for r := multipart.NewReader(bytes.NewReader(body), boundary); ; {
		part, err := r.NextRawPart()
		if err == io.EOF { // a wrapped one means that the body is cut
			return entries
		}
		if err != nil {
			return noNextBoundary
		}
		// Part.FileName would drop the directories, which an upload of a folder needs.
		_, params, err := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
		if err != nil {
			return noDisposition
		}
		name, ok := params["name"]
		if !ok {
			return noName
		}
		content, err := io.ReadAll(part)
		if err != nil {
			return noNextBoundary
		}
		// A file input without a file has an empty name, and workerd makes text of it.
		if file := params["filename"]; file != "" {
			entries = append(entries, []any{textOf([]byte(name)), content, textOf([]byte(file)),
				textOf([]byte(part.Header.Get("Content-Type")))})
		} else {
			entries = append(entries, []any{textOf([]byte(name)), textOf(content)})
		}
	}
}

var quoted = strings.NewReplacer("\n", "%0A", "\r", "%0D", `"`, "%22", `\`, `\\`)

func encodeForm(a engine.Args) (any, error) {
	var body bytes.Buffer
	var random [16]byte
	rand.Read(random[:])
	w := multipart.NewWriter(&body)
	_ = w.SetBoundary(hex.EncodeToString(random[:])) // as long as workerd's; digits are valid
	entries := a.List(0)
	for i := range entries {
		entry, header := entries.List(i), textproto.MIMEHeader{}
		disposition := `form-data; name="` + quoted.Replace(entry.Text(0)) + `"`
		content := []byte(entry.Text(1))
		if len(entry) > 2 {
			disposition += `; filename="` + quoted.Replace(entry.Text(2)) + `"`
			header.Set("Content-Type", cmp.Or(entry.Text(3), "application/octet-stream"))
			content = entry.Bytes(1)
		}
		header.Set("Content-Disposition", disposition)
		part, _ := w.CreatePart(header) // writes to a buffer never fail
		_, _ = part.Write(content)
	}
	_ = w.Close()
	return []any{w.FormDataContentType(), bytes.Trim(body.Bytes(), "\r\n")}, nil
}
