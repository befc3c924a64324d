package mail

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
)

// These times are those of RFC 5321, section 4.5.3.2.
func TestARelayGetsItsTimeForEachStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fakeRelay{delays: map[string]time.Duration{".": 10*time.Minute - time.Second}}
		for _, verb := range []string{"", "EHLO", "AUTH", "MAIL", "RCPT", "DATA"} {
			f.delays[verb] = 5*time.Minute - time.Second
		}
		check(t, f.client(Plaintext).Send(t.Context(), letter))
	})
}

// slowLink takes its time for each large write.
type slowLink struct {
	net.Conn
	delay time.Duration
}

func (l slowLink) Write(p []byte) (int, error) {
	if len(p) > maxCommand {
		time.Sleep(l.delay)
	}
	return l.Conn.Write(p)
}

func TestAnUploadEndsOnlyWhenItStalls(t *testing.T) {
	for delay, want := range map[time.Duration]string{3 * time.Minute: "<nil>",
		time.Hour: "fails at the message: no answer within 5m0s"} {
		synctest.Test(t, func(t *testing.T) {
			r := new(fakeRelay).client(Plaintext)
			dial := r.dial
			r.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := dial(ctx, network, addr)
				return slowLink{conn, delay}, err
			}

			m := letter
			m.Raw = []byte("\r\n" + strings.Repeat(hi, 20_000))
			if got := fmt.Sprint(r.Send(t.Context(), m)); !strings.Contains(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestTheClientQuitsAfterARefusal(t *testing.T) {
	for _, c := range []struct {
		verb, reply string
		quits       bool
	}{
		{"", "554 no", true}, {"EHLO", "250 hi", true}, {"AUTH", "535 no", true},
		{"MAIL", "550 no", true}, {"RCPT", "450 later", true}, {"DATA", "554 no", true},
		{".", "554 no", true},
		{"MAIL", "421 closing", false}, {".", silence, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var f fakeRelay
			f.replies.Store(c.verb, c.reply)
			err := f.client(Plaintext).Send(t.Context(), letter)
			if _, quits := f.replies.Load("QUIT"); err == nil || quits != c.quits {
				t.Errorf("%+v: got %v", c, err)
			}
		})
	}
}

func TestOnlyTheSizeMakesAMessageTooLarge(t *testing.T) {
	for code, replies := range map[string][]string{
		"E_CONTENT_TOO_LARGE": {". 554 5.3.4 too big", ". 552 5.2.3 too long", "MAIL 552 too big",
			"RCPT 552 5.3.4 too big", ". 552 5.0.0 too big", ". 554-5.3.4 too\r\n554 big"},
		"E_DELIVERY_FAILED": {". 552 5.2.2 full", "MAIL 552 5.2.2 full", ". 552 Mailbox is full",
			"RCPT 552 no", ". 552 5.7.0 blocked", ". 552 5.6.0 malformed", ". 554 no"},
		"E_INTERNAL_SERVER_ERROR": {"MAIL 452 4.3.4 no room now"},
	} {
		for _, line := range replies {
			var f fakeRelay
			verb, reply, _ := strings.Cut(line, " ")
			f.replies.Store(verb, reply)
			e, ok := errors.AsType[*email.Error](f.client(Plaintext).Send(t.Context(), letter))
			if !ok || e.Code != code {
				t.Errorf("%s: got %#v", line, e)
			}
		}
	}
}

func TestAStrictRelayGetsOnlyWhatItOffersToTake(t *testing.T) {
	const utf8, body = "Reply-To: jörg@example.net\r\n\r\nhi", "Subject: hi\r\n\r\nGrüße"
	for _, c := range []struct{ offers, raw, want string }{
		{"8BITMIME SMTPUTF8", utf8, "jörg@"},
		{"8BITMIME SMTPUTF8", body, "Grüße"},
		{"8BITMIME SMTPUTF8", "\r\n" + strings.Repeat("x", 3000), "xxx=\nxxx"},
		{"8BITMIME", body, "Grüße"},
		{"8BITMIME", "Subject: süß\r\n\r\nhi", "=?utf-8?b?c8O8w58=?="},
		{"8BITMIME", utf8, "?= :;\n"},
		{"8BITMIME", "Größe: 1\r\n\r\n", "Ringfence has not submitted the message: a malformed"},
		{"", body, "Gr=C3=BC=C3=9Fe"},
	} {
		var f fakeRelay
		offers := append([]string{"250-hi"}, strings.Fields(c.offers)...)
		f.replies.Store("EHLO", strings.Join(offers, "\r\n250-")+"\r\n250 AUTH PLAIN")
		m := letter
		m.Raw = []byte(c.raw)

		err := f.client(Plaintext).Send(t.Context(), m)
		got := fmt.Sprint(f.text.Load())
		if e, ok := errors.AsType[*email.Error](err); ok && e.Code == "E_DELIVERY_FAILED" {
			got = e.Text
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%.40q with %q: got %.200q, %v", c.raw, c.offers, got, err)
		}
	}
}
