package compose

import (
	"bytes"
	"io"
	"mime"
	"net/mail"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
)

var composer = Composer{Domains: email.Domains{"a.test"}, Unique: "1"}

func FuzzTextAddsNoFieldOrRecipient(f *testing.F) {
	for _, text := range []string{"", "a\r\nBcc: e@b.test", "a\rX: y", "\n\nbody", `", e@b.test, "`,
		"ä <e@b.test>,", `ä\`, strings.Repeat("ä ", 100)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		text = strings.ToValidUTF8(text[:min(len(text), maxName)], "") // as JSON gives it
		r, err := composer.Send(Draft{From: Address{text, "app@a.test"}, Subject: &text, Text: text,
			To: []Address{{text, "ann@b.test"}}}, binding.EmailRules{})
		if err != nil {
			t.Fatal(err)
		}

		m, err := mail.ReadMessage(bytes.NewReader(withCRLF(r.Raw)))
		if err != nil {
			t.Fatal(err)
		}
		to, err := m.Header.AddressList("To")
		if len(m.Header) != 8 || len(to) != 1 || to[0].Address != "ann@b.test" {
			t.Errorf("%v:\n%s", err, r.Raw)
		}
	})
}

func FuzzReceivedTextStaysWhole(f *testing.F) {
	for _, raw := range []string{"", "\n", " a\nb", "Message-ID: <\r>\r\n c\r\n\r\nbody",
		"A: " + strings.Repeat("x", maxHeader)} {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		m, err := Receive(email.Incoming{Raw: strings.NewReader(raw), Size: int64(len(raw))})
		if err != nil {
			t.Fatal(err)
		}

		got, _ := io.ReadAll(m.Open()) // a string cannot fail
		if len(got) != m.Size() || string(got) != raw && !strings.Contains(strings.ToLower(raw), "bcc") {
			t.Errorf("got %q", got)
		}
		if lines := m.HeaderLines(); lines != "" && strings.Count(lines, "\n")%2 == 0 {
			t.Errorf("a name lacks its value: %q", lines)
		}
	})
}

func TestLongTextsFitTheirLinesAndReadBack(t *testing.T) {
	for _, text := range []string{strings.Repeat("a", 998), "a" + strings.Repeat(" ", 996) + "b",
		strings.Repeat("ü — ", 150), strings.Repeat("文", 200) + ` +'%";*.pdf`, "a b.pdf"} {
		p, err := Attachment{Filename: text}.part()
		if err != nil {
			t.Error(err)
		}
		p.header.addText("Subject", text)

		for line := range strings.SplitSeq(string(p.header.text()), "\r\n") {
			if len(line) > 76 || !isASCII(line) {
				t.Errorf("a line has %d bytes: %.80q", len(line), line)
			}
		}
		_, params, _ := mime.ParseMediaType(p.header.value("content-disposition"))
		subject, _ := new(mime.WordDecoder).DecodeHeader(p.header.value("subject"))
		if subject != text || params["filename"] != text {
			t.Errorf("got the subject %.40q and the file %.40q", subject, params["filename"])
		}
	}
}

func TestInternationalDomainsLeaveInASCII(t *testing.T) {
	const given, want = "ann@Bücher.test", "ann@xn--bcher-kva.test"
	d := Draft{From: Address{Email: "app@a.test"}, To: []Address{{Email: given}}, Subject: new("")}
	for _, rules := range []binding.EmailRules{{}, {Destination: given},
		{Destinations: []string{want}}} {
		r, err := composer.Send(d, rules)
		if err != nil || r.To[0] != want || !isASCII(string(r.Raw)) {
			t.Errorf("%v: got %q, %v", rules, r, err)
		}
	}
}
