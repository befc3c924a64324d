package mail

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/node/ops"
)

const (
	password = "open sesame"
	silence  = "silence" // a reply that never comes
)

var letter = email.Message{From: "a@example.com", To: []string{"b@example.org"},
	Raw: []byte("Subject: hi\n\n.dot\r\nx\r.\r\nend")}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeRelay accepts everything, except as its replies say, and what breaks a rule of judgeText.
type fakeRelay struct {
	replies       sync.Map // by command; "" is the greeting, and "." the end of a message
	tls           *tls.Config
	isImplicit    bool
	dials, logins atomic.Int32
	text          atomic.Value // of the last message

	delays map[string]time.Duration // of the replies
}

func (f *fakeRelay) client(security Security) *Relay {
	r := NewRelay(Endpoint{Host: "example.com", Security: security, User: "ann",
		Password: password}, slog.New(slog.DiscardHandler))
	r.dial = func(context.Context, string, string) (net.Conn, error) {
		f.dials.Add(1)
		near, far := net.Pipe()
		go f.serve(far)
		return near, nil
	}
	return r
}

func (f *fakeRelay) serve(conn net.Conn) {
	defer conn.Close()
	if f.isImplicit {
		conn = tls.Server(conn, f.tls)
	}
	c := textproto.NewConn(conn)
	usual := map[string]string{"": "220 hi", "EHLO": "250-hi\r\n250-STARTTLS\r\n250 AUTH PLAIN",
		"STARTTLS": "220 ok", "AUTH": "235 ok", "DATA": "354 ok", "QUIT": "221 ok"}

	var mail, refusal string
	for verb := ""; ; {
		reply, _ := f.replies.LoadOrStore(verb, cmp.Or(usual[verb], "250 ok"))
		if reply == silence {
			_, _ = io.Copy(io.Discard, conn)
		}
		if verb == "." && refusal != "" {
			reply = refusal
		}
		time.Sleep(f.delays[verb])
		_ = c.PrintfLine("%s", reply) // the next read fails too

		switch verb {
		case "AUTH":
			f.logins.Add(1)
		case "STARTTLS":
			c = textproto.NewConn(tls.Server(conn, f.tls))
		case "DATA":
			if reply != usual[verb] {
				break
			}
			text, err := c.ReadDotBytes()
			if err != nil {
				return
			}
			f.text.Store(string(text))
			refusal = judgeText(mail, string(text))
			verb = "."
			continue
		}
		line, err := c.ReadLine()
		if err != nil {
			return
		}
		verb, _, _ = strings.Cut(line, " ")
		if verb == "MAIL" {
			mail = line
		}
	}
}

// judgeText refuses what the command MAIL has not declared (RFC 6531, RFC 6152), and long lines
// (RFC 5321).
func judgeText(mail, text string) (refusal string) {
	isWide := func(r rune) bool { return r > unicode.MaxASCII }
	isLong := func(line string) bool { return len(line) > 998 }
	header, body, _ := strings.Cut("\n"+text, "\n\n")
	switch {
	case strings.ContainsFunc(header, isWide) && !strings.Contains(mail, " SMTPUTF8"):
		return "550 5.6.0 improper use of 8-bit data in message header"
	case strings.ContainsFunc(body, isWide) && !strings.Contains(mail, " BODY=8BITMIME"):
		return "550 5.6.0 improper use of 8-bit data in message body"
	case slices.ContainsFunc(strings.Split(text, "\n"), isLong):
		return "500 5.5.2 line too long"
	}
	return ""
}

func statusOf(part interface{ Describe(*ops.WorkersEmail) }) (s ops.WorkersEmail) {
	part.Describe(&s)
	return s
}

func TestOnlyLoopbackGoesWithoutTLS(t *testing.T) {
	for url, want := range map[string]Endpoint{
		"smtp://localhost":            {Host: "localhost", Port: "25", Security: Plaintext},
		"smtp://[::1]:26/":            {Host: "::1", Port: "26", Security: Plaintext},
		"smtp://localhost.test":       {Host: "localhost.test", Port: "25"},
		"smtp://a@b.test@10.0.0.1:26": {Host: "10.0.0.1", Port: "26", User: "a@b.test"},
		"smtps://127.0.0.1":           {Host: "127.0.0.1", Port: "465", Security: ImplicitTLS},
	} {
		if got, err := ParseEndpoint(url); err != nil || *got != want {
			t.Errorf("%s: got %+v, %v", url, got, err)
		}
	}
	for _, url := range []string{"smtp://a:sesame@h", "smtp://a:sesame/@h", "smtp://h?p=sesame",
		"h:25", "smtp://h:70000"} {
		if _, err := ParseEndpoint(url); err == nil || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: got %v", url, err)
		}
	}
}

func TestOnlyATrustedRelayGetsThePassword(t *testing.T) {
	site := httptest.NewTLSServer(nil) // for its certificate
	site.Close()
	for _, security := range []Security{StartTLS, ImplicitTLS} {
		synctest.Test(t, func(t *testing.T) {
			f := &fakeRelay{tls: site.TLS, isImplicit: security == ImplicitTLS}
			r := f.client(security)
			r.tls.RootCAs = x509.NewCertPool()
			if r.Send(t.Context(), letter) == nil || f.logins.Load() > 0 {
				t.Error("an unknown certificate was accepted")
			}

			r.tls.RootCAs.AddCert(site.Certificate())
			check(t, r.Send(t.Context(), letter))
			if got := f.text.Load(); got != "Subject: hi\nMIME-Version: 1.0\n"+
				"Content-Transfer-Encoding: quoted-printable\n\n.dot\nx=0D.\nend\n" {
				t.Errorf("the relay got %q", got)
			}
		})
	}

	var f fakeRelay
	f.replies.Store("EHLO", "250-hi\r\n250 AUTH PLAIN")
	if f.client(StartTLS).Send(t.Context(), letter) == nil || f.logins.Load() > 0 {
		t.Error("a relay without STARTTLS was accepted")
	}
}

func TestFailuresHaveCodesAndAreNeverRepeated(t *testing.T) {
	for _, c := range []struct {
		verb, reply, code string
		isUnknown         bool
	}{
		{"", silence, "E_INTERNAL_SERVER_ERROR", false},
		{"AUTH", "535 5.7.8 not " + password, "E_INTERNAL_SERVER_ERROR", false},
		{"AUTH", password, "E_INTERNAL_SERVER_ERROR", false},
		{"MAIL", "552 5.3.4 large", "E_CONTENT_TOO_LARGE", false},
		{"RCPT", "550 5.1.1 b@example.org is unknown", "E_DELIVERY_FAILED", false},
		{"RCPT", "554 5.7.1 b@example.org: access denied", "E_DELIVERY_FAILED", false},
		{".", "451 4.3.0 later", "E_INTERNAL_SERVER_ERROR", false},
		{".", silence, "E_DELIVERY_FAILED", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var f fakeRelay
			f.replies.Store(c.verb, c.reply)
			r := f.client(Plaintext)
			for range 3 {
				e, ok := errors.AsType[*email.Error](r.Send(t.Context(), letter))
				if !ok || e.Code != c.code || strings.Contains(e.Text, password) {
					t.Errorf("%v: got %#v", c, e)
				}
			}

			s := statusOf(r)
			if f.dials.Load() != 3 || (s.Unknown > 0) != c.isUnknown || s.RelayProblem != "" {
				t.Errorf("%v: %d connections, and %+v", c, f.dials.Load(), s)
			}

			f.replies.Clear()
			f.replies.Store("QUIT", silence)
			check(t, r.Send(t.Context(), letter))
			if s := statusOf(r); s.RelayProblem != "" || s.Sent != 1 {
				t.Errorf("%v: after the repair: %+v", c, s)
			}
		})
	}
}

func TestAHangingRelayCostsBoundedTimeAndConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fakeRelay
		f.replies.Store("MAIL", silence)
		r := f.client(Plaintext)
		began := time.Now()
		var senders sync.WaitGroup
		for range 100 {
			senders.Go(func() { _ = r.Send(t.Context(), letter) })
		}
		senders.Wait()

		if f.dials.Load() != maxSending || time.Since(began) != stepTime || r.failed.Load() != 100 {
			t.Errorf("%d connections in %v: %+v", f.dials.Load(), time.Since(began), statusOf(r))
		}
	})
}

func TestProbesReportALastingFailureUntilItsRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fakeRelay
		r := f.client(Plaintext)
		go r.Watch(t.Context())
		wantAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if got := statusOf(r).RelayProblem; got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}

		wantAfter(0, "")
		f.replies.Store("", "421 closed")
		wantAfter(probeEvery, "")
		wantAfter(probePause, "the relay refuses the connection with 421")
		f.replies.Clear()
		wantAfter(probePause, "")

		f.replies.Store("AUTH", "535 not "+password)
		wantAfter(time.Hour, "the relay fails at the login: it answers 535")
		if f.logins.Load() > 12 || f.text.Load() != nil {
			t.Errorf("%d logins, and the message %q", f.logins.Load(), f.text.Load())
		}
	})
}
