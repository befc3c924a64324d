package inbox

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/email"
)

const sample = `Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=
Content-Type: multipart/mixed; boundary=a

--a
Content-Disposition: attachment; filename=notes.txt

abc
--a
Content-Type: multipart/alternative; boundary=b

--b
Content-Transfer-Encoding: quoted-printable

/in?token=3D1=
2
--b
Content-Type: text/html
Content-Transfer-Encoding: BASE64

PHA+
--b--
--a--
`

func TestMessageIsShownAsAReaderSeesIt(t *testing.T) {
	d := decode(email.Message{Raw: []byte(sample)})
	if d.Subject != "Grüße" || d.Text != "/in?token=12" || d.HTML != "<p>" ||
		!slices.Equal(d.Attachments, []attachment{{"notes.txt", "text/plain", 3}}) {
		t.Errorf("got %+v", d)
	}
}

func TestOldMessagesMakeRoom(t *testing.T) {
	b := New(slog.New(slog.DiscardHandler))
	for range maxMessages + 1 {
		b.keep(email.Message{})
	}
	if len(b.kept) != maxMessages {
		t.Errorf("it keeps %d small messages", len(b.kept))
	}

	b.keep(email.Message{Raw: make([]byte, maxBytes+1)})
	if len(b.kept) != 1 || b.bytes != maxBytes+1 {
		t.Errorf("it keeps %d messages of %d bytes", len(b.kept), b.bytes)
	}
}

func FuzzMessage(f *testing.F) {
	f.Add([]byte(sample))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if d := decode(email.Message{Raw: raw}); len(d.Text)+len(d.HTML) > len(raw) {
			t.Errorf("the text has grown: %+v", d)
		}
	})
}
