package transfer

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"slices"
	"strings"
	"testing"
)

var (
	modern    = Offers{EightBitMIME: true, SMTPUTF8: true}
	eightBit  = Offers{EightBitMIME: true}
	allOffers = []Offers{modern, eightBit, {}}
)

// convert also checks that the relay can take the result.
func convert(t *testing.T, raw string, o Offers) (string, Needs, error) {
	t.Helper()
	needs, err := Check([]byte(raw), o)
	if err != nil {
		return "", needs, err
	}

	var b bytes.Buffer
	if err := Write(&b, []byte(raw), o); err != nil || b.Len() != needs.Size {
		t.Fatalf("%.200q: wrote %d of %d bytes: %v", raw, b.Len(), needs.Size, err)
	}
	for line := range strings.SplitSeq(b.String(), "\r\n") {
		if len(line) > maxLine || strings.ContainsAny(line, "\r\n") ||
			o == (Offers{}) && !isASCII([]byte(line)) {
			t.Fatalf("%.200q with %+v: got the line %.200q", raw, o, line)
		}
	}
	return b.String(), needs, nil
}

func TestWhatTheRelayTakesKeepsItsBytes(t *testing.T) {
	const parts = "Content-Type: multipart/mixed; boundary=b\r\n\r\n" +
		"Vorwört\r\n--b \r\n%s\r\n--b--\r\nü\r\n"
	for raw, needsUTF8 := range map[string]bool{
		"Subject:  hi\r\n\tthere\r\n\r\n" + strings.Repeat("x", maxLine) + "\r\n": false,

		"Subject: hi\r\n\r\nGrüße \r\n":                          false,
		"Subject: Gr\xfc\xdfe\r\n\r\nhi\r\n":                     false,
		"Reply-To: jörg@example.net\r\n\r\n":                     true,
		"Subject: hi\r\n Grüße\r\n":                              true,
		fmt.Sprintf(parts, "\r\nGrüße"):                          false,
		fmt.Sprintf(parts, "Content-ID: ü\r\n"):                  true,
		"Content-Type: message/rfc822\r\n\r\nSubject: ü\r\n\r\n": false,
	} {
		got, needs, err := convert(t, raw, modern)
		if got != raw || needs.SMTPUTF8 != needsUTF8 || err != nil {
			t.Errorf("%.200q: got %.200q, %+v, %v", raw, got, needs, err)
		}
		if got, _, _ := convert(t, raw, eightBit); !needsUTF8 && got != raw {
			t.Errorf("%.200q without SMTPUTF8: got %.200q", raw, got)
		}
	}
}

func TestHeadersAreEncodedForARelayWithoutSMTPUTF8(t *testing.T) {
	subject := "Re: schöne Grüße 👋 an alle " + strings.Repeat("文", 400)
	got, needs, err := convert(t, "Subject: "+subject+"\n"+
		`To: Jörg Müller <j@bücher.test>, "Müller, \"A\" @home" <a@b.test>,`+"\n b@b.test\n"+
		`Content-Type: text/plain; name="Maß.txt"`+"\nX-Kept:  as it is\n\nhi\n", eightBit)
	if err != nil || needs.SMTPUTF8 || !isASCII([]byte(got)) ||
		!strings.Contains(got, "\nX-Kept:  as it is\r\n") {
		t.Fatalf("got %q, %+v, %v", got, needs, err)
	}

	m, _ := mail.ReadMessage(strings.NewReader(got))
	gotSubject, _ := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
	_, params, _ := mime.ParseMediaType(m.Header.Get("Content-Type"))
	to, err := m.Header.AddressList("To")
	if gotSubject != subject || params["name"] != "Maß.txt" || err != nil ||
		fmt.Sprint(*to[0], *to[1], *to[2]) != `{Jörg Müller j@xn--bcher-kva.test} `+
			`{Müller, "A" @home a@b.test} { b@b.test}` {
		t.Errorf("%v:\n%s", err, got)
	}
}

// wantFields compares converted fields with what a reader must show.
func wantFields(t *testing.T, shown map[string]string) {
	t.Helper()
	for field, want := range shown {
		text, _, err := convert(t, field+"\n\n", eightBit)
		got, _ := new(mime.WordDecoder).DecodeHeader(unfolder.Replace(text))
		if err != nil || got != want || !isASCII([]byte(text)) {
			t.Errorf("%q: got %q from %q, %v", field, got, text, err)
		}
	}
}

func TestSpacesBesideEncodedWordsSurvive(t *testing.T) {
	wantFields(t, map[string]string{
		"Subject: =?utf-8?q?caf=C3=A9?= Grüße =?utf-8?q?x?=": "Subject: café Grüße x",
		"Subject: ä ö =?utf-8?Q?a?= =?utf-8?B?Yg==?= c ü":    "Subject: ä ö ab c ü",
		"To: =?utf-8?q?Ren=C3=A9?= Müller <r@b.test>":        "To: René Müller <r@b.test>",
		`To: "Jörg" =?utf-8?q?M?= <r@b.test>`:                "To: Jörg M <r@b.test>",
	})
}

func TestReceivedKeepsItsDate(t *testing.T) {
	const date = "; Sat, 9 Jan 2027 10:00:00 +0000"
	for clauses, want := range map[string]string{
		"by x for <jö@b.test>":     "by x",
		"by x FOR jö@b.test":       "by x",
		"by x for <j@bücher.test>": "by x for <j@xn--bcher-kva.test>",
		"by x (jö@b.test)":         "by x (=?utf-8?b?asO2QGIudGVzdA==?=)",
	} {
		if got := encodeValue("received", clauses+date); got != want+date {
			t.Errorf("%q: got %q", clauses, got)
		}
	}
}

func TestAddressesWithoutAnASCIIFormBecomeEmptyGroups(t *testing.T) {
	wantFields(t, map[string]string{
		"Cc: jö@b.test":                          "Cc: jö@b.test :;",
		`Resent-To: "j ö"@b.test`:                `Resent-To: "j ö"@b.test :;`,
		`Cc: a@b.test, "M, J" <jö@b.test>, c@d`:  `Cc: a@b.test, "M, J" <jö@b.test> :;, c@d`,
		"Cc: =?utf-8?q?J?= <jö@b.test> (a, b)":   "Cc: J <jö@b.test> (a, b) :;",
		"Cc: Büro: a@b.test, jö@b.test;, c@d":    "Cc: Büro a@b.test, jö@b.test :;, c@d",
		`Cc: "jö@b.test" <a@b.test>, c@d (jö@b)`: "Cc: jö@b.test <a@b.test>, c@d (jö@b)",
	})

	list, err := mail.ParseAddressList(encodeValue("cc", "a@b.test, Jörg <jö@b.test>, c@b.test"))
	if fmt.Sprint(list) != "[<a@b.test> <c@b.test>]" {
		t.Errorf("got %v, %v", list, err)
	}
}

func TestWhatHasNoOtherFormIsRefused(t *testing.T) {
	for raw, want := range map[string]error{
		"Größe: 1\n\n": ErrUTF8,
		"Content-Type: multipart/mixed\n\nGrüße\n":      ErrEightBit,
		"Content-Transfer-Encoding: x-own\n\nGrüße\n":   ErrEightBit,
		"Subject: Gr\xfc\xdfe\nFrom: J\xf6rg <j@b>\n\n": nil,
	} {
		if _, _, err := convert(t, raw, Offers{}); err != want {
			t.Errorf("%q: got %v, want %v", raw, err, want)
		}
	}
}

func TestLongFieldsAreFolded(t *testing.T) {
	ids := strings.TrimSpace(strings.Repeat("<1234@example.org> ", 200))
	word := strings.Repeat("ü", 1500)
	got, _, _ := convert(t, "References: "+ids+"\nX-Word: "+word+"\n\n", modern)
	m, err := mail.ReadMessage(strings.NewReader(got))
	if err != nil || m.Header.Get("References") != ids ||
		strings.Count(m.Header.Get("X-Word"), "ü") != 1500 {
		t.Errorf("%v:\n%s", err, got)
	}
}

// randomEntity returns a message or a part, and the contents that a reader must find in it.
func randomEntity(random *rand.Rand, depth int) (raw string, contents []string) {
	switch kind := random.IntN(6); {
	case kind == 0 && depth < 3:
		raw, contents = randomEntity(random, depth+1)
		return "Content-Type: message/rfc822\r\n\r\nSubject: Grüße\r\n" + raw, contents
	case kind <= 2 && depth < 3:
		boundary := fmt.Sprint("b", depth)
		raw = "Content-Type: Multipart/mixed;\r\n boundary=" + boundary +
			"\r\nContent-Transfer-Encoding: 8bit\r\n\r\nVorwört"
		for range 1 + random.IntN(3) {
			part, inner := randomEntity(random, depth+1)
			raw += "\r\n--" + boundary + "\r\n" + part
			contents = append(contents, inner...)
		}
		return raw + "\r\n--" + boundary + "--\r\n", contents
	}

	atoms := []string{"ü", "\xff", "\x00", "=", "=41", " ", "\t", ".", "\r\n", "x--b0", "x--b1--",
		"\r", "\r.\r", strings.Repeat("x", random.IntN(80)),
		strings.Repeat("word ", random.IntN(600))}
	var content string
	for range random.IntN(12) {
		content += atoms[random.IntN(len(atoms))]
	}
	content += "\r\n"

	fields, body := "", content
	switch random.IntN(5) {
	case 0:
		fields = "Content-Transfer-Encoding: BASE64\r\n"
		body = base64.StdEncoding.EncodeToString([]byte(content)) + "\r\n"
	case 1:
		fields = "Content-Transfer-Encoding: quoted-printable\r\n"
		body = strings.NewReplacer("=", "=3D", "\x00", "=00", " \r\n", "=20\r\n", "\t", "=09",
			"\r\n", "\r\n", "\r", "=0D").Replace(content)
	case 2:
		fields = "Content-Type: application/pdf\r\nContent-Transfer-Encoding: 8bit\r\n"
	}
	return fields + "\r\n" + body, []string{content}
}

// readContents decodes with the standard library.
func readContents(field func(string) string, body io.Reader) (contents []string) {
	mediaType, params, _ := mime.ParseMediaType(field("Content-Type"))
	switch mediaType {
	case "message/rfc822":
		m, err := mail.ReadMessage(body)
		if err != nil {
			return []string{err.Error()}
		}
		return readContents(m.Header.Get, m.Body)
	case "multipart/mixed":
		parts := multipart.NewReader(body, params["boundary"])
		for p, err := parts.NextRawPart(); err == nil; p, err = parts.NextRawPart() {
			contents = append(contents, readContents(p.Header.Get, p)...)
		}
		return contents
	}

	switch strings.ToLower(field("Content-Transfer-Encoding")) {
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	case "quoted-printable":
		body = quotedprintable.NewReader(body)
	}
	content, _ := io.ReadAll(body) // a failure cuts it off
	return []string{string(content)}
}

func TestEachPartKeepsItsContentAtEveryRelay(t *testing.T) {
	for seed := range uint64(300) {
		raw, want := randomEntity(rand.New(rand.NewPCG(seed, 0)), 0)
		for _, o := range allOffers {
			text, _, err := convert(t, raw, o)
			got := readContents(func(string) string { return "message/rfc822" },
				strings.NewReader(text))
			if err != nil || !slices.Equal(got, want) || strings.Contains(text, "\x00") {
				t.Fatalf("seed %d with %+v: %v\n got %.300q\nwant %.300q", seed, o, err, got, want)
			}
		}
	}
}

func TestAnEncodedMessageSaysThatItIsMIME(t *testing.T) {
	got, _, _ := convert(t, "Subject: hi\n\nsüß\n", Offers{})
	if got != "Subject: hi\r\nMIME-Version: 1.0\r\nContent-Transfer-Encoding: quoted-printable\r\n"+
		"\r\ns=C3=BC=C3=9F\r\n" {
		t.Errorf("got %q", got)
	}
}

func FuzzEveryRelayCanTakeTheResult(f *testing.F) {
	long := strings.Repeat("x", 3000)
	for _, raw := range []string{"", "ü", "\n" + long, long, strings.Repeat(" ", 3000),
		"a\rb\n\nü\r.",
		"To: \"ü\" (ö) <a@ü>\n\n",
		"Content-Type: multipart/digest; boundary=b\n\n--b\n\nA: ü\n\nü\n--b--",
		"Content-Type: multipart/mixed; boundary=b\n\n" + long,
		"Content-Transfer-Encoding: quoted-printable\n\n" + strings.Repeat("=", 3000),
		strings.Repeat("Content-Type: message/rfc822\n\n", 2*maxDepth) + long} {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		for _, o := range allOffers {
			if _, _, err := convert(t, raw, o); err != nil && o == modern {
				t.Errorf("%.200q: %v", raw, err)
			}
		}
	})
}
