package compose

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/email"
)

func TestTextThatLooksLikeBase64IsAttachedAsItIs(t *testing.T) {
	const names = "name\nAnna\nCarl\n"
	for mediaType, texts := range map[string][]string{
		"text/csv": {names, "id\r\n10\r\n20\r\n30\r\n", "Anna\nBert\n", "a,b\n"},
		"TEXT/plain; charset=utf-8": {"test", "1234", "USA", "OK", "password", "Hello", "süß",
			"ZERO", "VOID\n", "Open", "AB123456", "ORDER2027ABCD001", "HelloWorldFooBar",
			"q83vASNFZ4mrze8BI0VniavN7wEjRWeJq83vASNFZ4k=",
			"ORDER2027ABCD0001", "d41d8cd98f00b204e9800998ecf8427e"},
		"application/json":         {"true", "null", "12345678"},
		"application/ld+json":      {"null"},
		"application/vnd.ms-excel": {names},
		"":                         {names, "hello", "invoice", "Hello World"},
	} {
		for _, text := range texts {
			a := Attachment{Type: mediaType, Content: []byte(text), IsString: true}
			got, isLiteral := a.decode()
			if string(got) != text || !isLiteral {
				t.Errorf("%q as %q: got %q", text, mediaType, got)
			}
		}
	}
}

func TestBase64IsDecodedWithOrWithoutPadding(t *testing.T) {
	for mediaType, files := range map[string][]string{
		"text/csv": {"", "Hello", "name\nAnna\n", "Grüße 👋", "\xff\xfea\x00,\x00b\x00",
			"name;city\r\nJ\xf6rg;K\xf6ln\r\n", strings.Repeat("\x96\xbc\x91\x4f", 30),
			"ABC", "foo", "a,b\r\n\x1a", strings.Repeat("\x96\xbc\x91\x4f", 30) + "\x1a",
			"one\n\x00\x00\x00two\n", "a\x1fb\x1ec\x1fd\x1e", "a\x00,\x00b\x00",
			strings.Repeat("J\x00\xf6\x00,\x00", 6), strings.Repeat("\xe5\x65\x9e\x8a\n\x00", 6)},
		"text/plain; charset=ISO-8859-1": {"Gr\xfc\xdfe!"},
		"text/plain; charset=utf-16le":   {"a\x00b\x00"},
		"application/json":               {`{"a":1}`},
		"application/pdf":                {"%PDF-1.4\n\x00\xff", strings.Repeat("\x00\xfe", 100)},
		"":                               {"\x00\x01\xff", "\x00\x01\xff\x00"},
	} {
		for _, file := range files {
			padded := base64.StdEncoding.EncodeToString([]byte(file))
			wrapped := strings.Join(splitText(padded, 60), "\r\n") + "\r\n"
			for _, text := range []string{padded, wrapped, strings.TrimRight(padded, "=")} {
				got, _ := Attachment{Type: mediaType, Content: []byte(text), IsString: true}.decode()
				if string(got) != file {
					t.Errorf("%q as %q: got %q", text, mediaType, got)
				}
			}
		}
	}
}

func TestAReplyAttachesTextThatLooksLikeBase64(t *testing.T) {
	raw := strings.NewReader("Message-ID: <1@b.test>\r\n\r\n")
	c := composer
	c.Cause, _ = Receive(email.Incoming{From: "ann@b.test", Raw: raw, Size: raw.Size()})
	r, err := c.Reply(Draft{From: Address{Email: "app@a.test"}, Subject: new(""),
		Attachments: []Attachment{{Type: "text/csv", Content: []byte("Anna"), IsString: true}}})
	if err != nil || !strings.Contains(string(r.Raw), "\r\nQW5uYQ==\r\n") {
		t.Errorf("got %q, %v", r, err)
	}
}
