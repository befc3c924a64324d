package compose

import (
	"bytes"
	"encoding/base64"
	"mime"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Cloudflare's manual says that an attachment's string is Base64, but its service sends the string
// as it is. Programs rely on both, and a list of names can be valid Base64 by chance. So a string
// counts as Base64 only if an encoder may have written it, for a file of the attachment's type.

const (
	// minUnpadded bytes are needed without padding, or words such as USA would be decoded.
	minUnpadded = 4
	// minEncodedLine is less than any encoder puts on a full line, and more than most words have.
	minEncodedLine = 16
	// minSample is a size at which random bytes are seldom mostly ASCII.
	minSample = 24
	// longText is a size at which random bytes almost always include a control character.
	longText = 64
)

var (
	textType = regexp.MustCompile(`^text/|[/+-](csv|javascript|(nd)?json|sql|xml|yaml)$`)
	// plainWords matches lines of one word or number each. Base64 seldom has that form.
	plainWords = regexp.MustCompile(`^(([A-Z]+|[A-Z]?[a-z]+|\d+)(\r?\n|$))+$`)
	// mixedCase matches nearly all Base64, but no word, hash or order number.
	mixedCase = regexp.MustCompile(`[a-z].*[A-Z]`)
)

// decode returns the file's bytes, and whether they are those of a string.
func (a Attachment) decode() (content []byte, isLiteral bool) {
	if !a.IsString {
		return a.Content, false
	}
	decoded, ok := decodeBase64(a.Content)
	if !ok {
		return a.Content, true
	}

	mediaType, params, _ := mime.ParseMediaType(a.Type) // part refuses an invalid one
	text := bytes.Trim(a.Content, "\r\n")
	firstLine, _, isWrapped := bytes.Cut(text, []byte("\n"))
	isPadded := bytes.HasSuffix(text, []byte("="))
	isLong := len(firstLine) >= minEncodedLine
	charset := strings.ToLower(params["charset"])
	isText := textType.MatchString(mediaType)
	file := bytes.TrimSuffix(decoded, []byte("\x1a")) // DOS ends a text file with it

	var isEncoded bool
	switch {
	case isUnicodeText(file): // ZERO is not meant as dDN, but QUJD is meant as ABC
		isEncoded = !isText || isLong || !plainWords.Match(text) || plainWords.Match(file)
	case isWrapped && !isLong && !isPadded: // a list of words
	case !isText, strings.HasPrefix(charset, "utf-16"):
		isEncoded = true
	case !hasBinary(file): // it may be text in another charset
		isEncoded = isPadded || charset != "" && charset != "utf-8" ||
			len(decoded) >= longText || isLong && isMostlyASCII(decoded)
	case isPadded || mixedCase.Match(text): // text with control characters, but no random token
		isEncoded = utf8.Valid(file) || len(file) >= minSample &&
			(isMostlyASCII(file) || bytes.Contains(file, []byte("\n\x00"))) // a line of UTF-16LE
	}
	if isEncoded {
		return decoded, false
	}
	return a.Content, true
}

// decodeBase64 ignores line breaks, and needs no padding.
func decodeBase64(text []byte) (decoded []byte, ok bool) {
	decoded, err := base64.StdEncoding.AppendDecode(nil, text)
	if err == nil {
		return decoded, true
	}
	decoded, err = base64.RawStdEncoding.Strict().AppendDecode(decoded[:0], text)
	return decoded, err == nil && len(decoded) >= minUnpadded
}

func isBase64(text []byte) bool {
	_, ok := decodeBase64(text)
	return ok
}

// isUnicodeText accepts UTF-8, and UTF-16 with its byte order mark.
func isUnicodeText(text []byte) bool {
	return utf8.Valid(text) && !hasBinary(text) ||
		bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff"))
}

// hasBinary looks for the control characters that the MIME Sniffing Standard allows in no text.
func hasBinary(text []byte) bool {
	return bytes.ContainsFunc(text, func(r rune) bool {
		return r < ' ' && !strings.ContainsRune("\t\n\f\r\x1b", r)
	})
}

func isMostlyASCII(text []byte) bool {
	others := 0
	for _, c := range text {
		if c >= utf8.RuneSelf {
			others++
		}
	}
	return others <= len(text)/4
}
