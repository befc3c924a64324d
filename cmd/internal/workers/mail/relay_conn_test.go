package mail

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"testing"
	"testing/synctest"
)

type pipeWithAddress struct{ net.Conn }

func (pipeWithAddress) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7)} }

// playRelay follows a script, in which the client's lines begin with "> ".
func playRelay(t *testing.T, conn net.Conn, config *tls.Config, script string) {
	defer conn.Close()
	c := textproto.NewConn(conn)
	for line := range strings.SplitSeq(script, "|") {
		if want, isClients := strings.CutPrefix(line, "> "); isClients {
			if got, err := c.ReadLine(); got != want {
				t.Errorf("the client sent %q (%v), want %q", got, err, want)
				return
			}
		} else if line == "TLS" {
			c = textproto.NewConn(tls.Server(conn, config))
		} else {
			_ = c.PrintfLine("%s", line) // the next read fails too
		}
	}
	_, _ = io.Copy(io.Discard, conn)
}

func TestTheClientGetsAlongWithTheHabitsOfRelays(t *testing.T) {
	site := httptest.NewTLSServer(nil) // for its certificate
	site.Close()
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	const (
		hello = "220 hi|> EHLO [192.0.2.7]|"
		from  = "> MAIL FROM:<a@example.com>"
		rest  = "|250|> RCPT TO:<b@example.org>|251 ok|> DATA|354|> hi|> .|250|> QUIT|221"
	)
	long := strings.Repeat("x", 400)
	plain := encode("\x00ann\x00" + password)
	login := func(offer, first, second string) string {
		return fmt.Sprintf("%s250-hi|%s|> AUTH LOGIN|%s|> %s|%s|> %s|235 ok|%s", hello, offer,
			first, encode("ann"), second, encode(password), from+rest)
	}

	for name, c := range map[string]struct {
		security         Security
		password, script string
		failure          string
	}{
		"our name before and after STARTTLS": {script: hello + "250-hi|250-SIZE|250 starttls|" +
			"> STARTTLS|220 ok|TLS|> EHLO [192.0.2.7]|250 hi|" + from + rest},
		"a reply smuggled past STARTTLS": {script: hello + "250-hi|250 STARTTLS|> STARTTLS|" +
			"220 ok\r\n554 forged|TLS|> EHLO [192.0.2.7]|250 hi|" + from + rest},
		"a refused name": {script: hello + "421 4.7.0 closing",
			failure: "refuses the connection with 421 4.7.0 closing"},
		"no EHLO": {Plaintext, "",
			hello + "550 what?|> HELO [192.0.2.7]|250 hi|" + from + rest, ""},
		"neither EHLO nor HELO": {Plaintext, "", hello + "550 bad name|> HELO [192.0.2.7]|503 no",
			"550 bad name"},
		"extensions in lower case": {Plaintext, "", "220-one|a banner|" + hello +
			"250-hi|250-size 10|250-8bitmime|250 |" + from + " BODY=8BITMIME SIZE=4" + rest, ""},

		"LOGIN": {Plaintext, password,
			login("250 AUTH LOGIN", "334 VXNlcm5hbWU6", "334 UGFzc3dvcmQ6"), ""},
		"LOGIN in lower case": {Plaintext, password,
			login("250 auth  login", "334 dXNlcm5hbWU6", "334 cGFzc3dvcmQ6"), ""},
		"LOGIN without Base64": {Plaintext, password,
			login("250 AUTH=LOGIN", "334", "334 Password:"), ""},
		"LOGIN on its own line": {Plaintext, password,
			login("250-AUTH LOGIN|250 AUTH NTLM", "334 ", "334 "), ""},
		"a third question": {Plaintext, password, hello + "250-hi|250 AUTH LOGIN|> AUTH LOGIN|" +
			"334|> " + encode("ann") + "|334|> " + encode(password) + "|334", "asks for more"},
		"PLAIN, with the argument ignored": {Plaintext, password, hello + "250-hi|250 AUTH PLAIN|" +
			"> AUTH PLAIN " + plain + "|334|> " + plain + "|235|" + from + rest, ""},
		"PLAIN, too long for a command": {Plaintext, long, hello + "250-hi|250 AUTH PLAIN|" +
			"> AUTH PLAIN|334|> " + encode("\x00ann\x00"+long) + "|235|" + from + rest, ""},

		"an endless reply": {Plaintext, "", strings.Repeat("220-hi|", maxReplyLines) + "220 hi",
			"no valid answer"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				to := Endpoint{Host: "example.com", Security: c.security, Password: c.password}
				if c.password != "" {
					to.User = "ann"
				}
				r := NewRelay(to, slog.New(slog.DiscardHandler))
				r.tls.RootCAs = x509.NewCertPool()
				r.tls.RootCAs.AddCert(site.Certificate())
				r.dial = func(context.Context, string, string) (net.Conn, error) {
					near, far := net.Pipe()
					go playRelay(t, far, site.TLS, c.script)
					return pipeWithAddress{near}, nil
				}

				m := letter
				m.Raw = []byte("hi")
				got := fmt.Sprint(r.Send(t.Context(), m))
				if want := cmp.Or(c.failure, "<nil>"); !strings.Contains(got, want) {
					t.Errorf("got %s, want %s", got, want)
				}
			})
		})
	}
}

func TestAnAddressCannotAddACommand(t *testing.T) {
	var f fakeRelay
	m := letter
	m.To = []string{"b@example.org>\r\nRCPT TO:<c@example.org"}
	err := f.client(Plaintext).Send(t.Context(), m)
	if _, wasAsked := f.replies.Load("RCPT"); err == nil || wasAsked {
		t.Errorf("the address was sent: %v", err)
	}
}

func FuzzRelayReply(f *testing.F) {
	for _, seed := range []string{"250\r\n", "250-hi\r\n250 AUTH=LOGIN\r\n", "550 5.1.1 no\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		reply, err := readReply(bufio.NewReader(strings.NewReader(text)))
		if err != nil {
			return
		}
		if reply.code < 200 || reply.code > 599 || len(reply.text()) > len(text) ||
			len(reply.extensions()) >= len(reply.lines) ||
			strings.Trim(reply.codes(), "0123456789. ") != "" {
			t.Errorf("got %#v", reply)
		}
	})
}
