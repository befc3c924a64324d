package mail

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// rig is a Server whose Workers do what the recipient's name says.
type rig struct {
	Server
	net.Listener
	peer   string // the address that connections seem to have
	stop   context.CancelFunc
	mu     sync.Mutex
	copies []string

	bounces *Bounces // takes the mail for bounce@, as if it were for signed
	signed  string
}

func startRig(t *testing.T, peer string) *rig {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	return startRigAt(t, ln, peer)
}

func startRigAt(t *testing.T, ln net.Listener, peer string) *rig {
	ctx, stop := context.WithCancel(t.Context())
	r := &rig{Listener: ln, peer: peer, stop: stop, Server: Server{
		Domains: email.Domains{"a.test", "xn--bcher-kva.test"}, Dir: t.TempDir(),
		Logger: slog.New(slog.DiscardHandler), Meter: new(traffic.Meter),
		Peers: []netip.Prefix{netip.MustParsePrefix("10.0.5.0/24")}}}

	var serving sync.WaitGroup
	serving.Go(func() { r.Serve(ctx, r, r, time.Hour) })
	t.Cleanup(serving.Wait)
	return r
}

type peerConn struct {
	net.Conn
	peer string
}

func (c peerConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.peer)} }

func (r *rig) Accept() (net.Conn, error) {
	c, err := r.Listener.Accept()
	return peerConn{c, r.peer}, err
}

func (r *rig) CheckRecipient(_ context.Context, to string) error {
	return map[string]error{"nobody@a.test": &email.Rejection{}, "held@a.test": ErrHeld,
		"down@a.test": errors.New("secret")}[to]
}

func (r *rig) ReceiveEmail(ctx context.Context, m email.Incoming) error {
	switch m.To {
	case "throw@a.test":
		return &email.HandlerError{Err: errors.New("secret")}
	case "bounce@a.test":
		r.mu.Lock()
		defer r.mu.Unlock()
		m.To = r.signed
		return r.bounces.ReceiveEmail(ctx, m)
	case "busy@a.test":
		return errors.New("secret")
	case "reject@a.test":
		return &email.Rejection{Reason: "no\r\n250 yes"}
	case "stop@a.test":
		r.stop()
	}
	if work, err := time.ParseDuration(strings.TrimSuffix(m.To, "@a.test")); err == nil {
		if err := sleep.For(ctx, work); err != nil {
			return err
		}
	}

	text, err := io.ReadAll(io.NewSectionReader(m.Raw, 0, m.Size))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copies = append(r.copies, string(text))
	return errors.Join(err, ctx.Err())
}

// talk sends a text, and returns all replies.
func (r *rig) talk(t *testing.T, text string) string {
	c, err := net.Dial("tcp", r.Addr().String())
	check(t, err)
	defer c.Close()
	go func() {
		_, _ = io.WriteString(c, text) // the server may hang up
		_ = c.(*net.TCPConn).CloseWrite()
	}()
	replies, _ := io.ReadAll(c)
	return string(replies)
}

// want checks the codes of the last replies to a text, and the messages that handlers have taken.
func (r *rig) want(t *testing.T, text, codes string, copies ...string) {
	t.Helper()
	replies := r.talk(t, text)
	got := strings.Join(regexp.MustCompile(`(?m)^\d+ `).FindAllString(replies, -1), "")
	if !strings.HasSuffix(strings.TrimSpace(got), codes) || strings.Contains(replies, "secret") ||
		strings.Contains(replies, "550-") {
		t.Errorf("%.150q: want %s at the end of\n%s", text, codes, replies)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if strings.Join(r.copies, "|") != strings.Join(copies, "|") {
		t.Errorf("%.150q: handlers got %.50q, want %.50q", text, r.copies, copies)
	}
	r.copies = nil
}

func envelope(names ...string) string {
	text := "LHLO mx\r\nMAIL FROM:<>\r\n"
	for _, name := range names {
		text += "RCPT TO:<" + name + "@a.test>\r\n"
	}
	return text
}

const hi = "hi\r\n"

func data(text string) string { return "DATA\r\n" + text + ".\r\n" }
func bdat(text string) string { return fmt.Sprintf("BDAT %d LAST\r\n%s", len(text), text) }

func TestOnlyARejectionIsPermanent(t *testing.T) {
	r := startRig(t, "::1")
	r.want(t, envelope("nobody", "held", "down")+"RCPT TO:<a@b.test>\r\n", "550 451 451 550")
	for _, text := range []string{data(hi), bdat(hi)} {
		r.want(t, envelope("a", "throw", "reject", "b", "a")+text, "250 451 550 250 250", hi, hi)
	}
	if got := statusOf(r); got.Accepted != 4 || got.Rejected != 4 || got.Deferred != 4 {
		t.Errorf("got %+v", got)
	}
}

func TestAnInternationalDomainArrivesInBothForms(t *testing.T) {
	r := startRig(t, "::1")
	r.want(t, envelope()+"RCPT TO:<a@Bücher.test>\r\nRCPT TO:<a@xn--bcher-kva.test>\r\n"+
		"RCPT TO:<a@büch.test>\r\n"+data(hi), "250 250 550 354 250 250", hi, hi)
}

func TestTheLargestMessageArrives(t *testing.T) {
	r := startRig(t, "::1")
	largest := strings.Repeat("x", email.MaxIncoming-2) + "\r\n"
	for _, form := range []func(string) string{data, bdat} {
		r.want(t, envelope("a")+form(largest), "250", largest)
	}
	for _, text := range []string{data("x" + largest), bdat("xx" + largest)} {
		r.want(t, envelope("a", "b")+text+"NOOP\r\n", "552 552 250")
	}
	if got := r.talk(t, envelope()); !strings.Contains(got, fmt.Sprint("SIZE ", email.MaxIncoming)) {
		t.Errorf("the limit is missing from\n%s", got)
	}
	r.want(t, fmt.Sprintf("LHLO mx\r\nMAIL FROM:<> SIZE=%d\r\n", email.MaxIncoming+1), "552")

	if left, _ := os.ReadDir(r.Dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestHalfAMessageIsNeitherDeliveredNorRejected(t *testing.T) {
	r := startRig(t, "::1")
	r.want(t, envelope("a")+"DATA\r\nhalf\r\n", "354")
	r.want(t, envelope("a")+"BDAT 100 LAST\r\nhalf", "220 250 250 250")
	r.want(t, envelope()+"RCPT TO:<ha", "220 250 250")
}

func TestAFailingDiskDefersUntilItsRepair(t *testing.T) {
	r := startRig(t, "::1")
	large := strings.Repeat(hi, maxInMemory)
	check(t, os.Remove(r.Dir))
	r.want(t, envelope("a", "b", "c")+bdat(large), "451 451 451")
	r.wantOutcomes(t, 0, 3)

	check(t, os.Mkdir(r.Dir, 0o700))
	r.want(t, envelope("a")+bdat(large), "250", large)
	r.wantOutcomes(t, 1, 3)
}

// wantOutcomes checks what doctor learns of the port.
func (r *rig) wantOutcomes(t *testing.T, succeeded, failed int) {
	t.Helper()
	all := r.Meter.Outcomes()
	for _, o := range all {
		for _, p := range o.Periods {
			succeeded -= p.Succeeded
			failed -= p.Failed
		}
	}
	if succeeded != 0 || failed != 0 || strings.Contains(fmt.Sprint(all), "secret") {
		t.Errorf("got the outcomes %+v", all)
	}
}

func TestThePortAnswersForAllDeferralsButThoseOfHandlersAndHolds(t *testing.T) {
	r := startRig(t, "::1")
	r.want(t, envelope("nobody", "held", "throw")+data(hi), "550 451 250 354 451")
	r.wantOutcomes(t, 0, 0)
	r.want(t, envelope("down", "busy")+data(hi), "451 250 354 451")
	r.wantOutcomes(t, 0, 2)
}

func TestADeferredBounceNamesItsCause(t *testing.T) {
	down := errors.New("secret")
	for want, fail := range map[string]func(*bounceCluster, *Bounces){
		"451 4.3.0 <bounce@a.test> the relay has not": func(c *bounceCluster, _ *Bounces) {
			c.relayErr = down
		},
		"cannot verify":             func(c *bounceCluster, _ *Bounces) { c.keyErr = down },
		"has no relay":              func(_ *bounceCluster, b *Bounces) { b.Relay = nil },
		"250 2.0.0 <bounce@a.test>": func(*bounceCluster, *Bounces) {},
	} {
		r, c := startRig(t, "::1"), new(bounceCluster)
		r.mu.Lock()
		r.signed, r.bounces = c.sign(t, "ann@example.org"), c.process(bounceBase)
		fail(c, r.bounces)
		r.mu.Unlock()

		got := r.talk(t, envelope("bounce")+bdat(lostForward))
		if !strings.Contains(got, want) || strings.Contains(got, "handler") ||
			strings.Contains(got, "secret") {
			t.Errorf("want %q in\n%s", want, got)
		}
		if got := r.talk(t, envelope("throw")+data(hi)); !strings.Contains(got, "handler has") {
			t.Errorf("a handler that throws causes\n%s", got)
		}
	}
}

func TestOnlyTheMailServerDelivers(t *testing.T) {
	startRig(t, "10.0.6.1").want(t, "", "421")

	r := startRig(t, "10.0.5.1")
	message := envelope("a") + data(hi)
	r.want(t, message, "354 250", hi)
	r.want(t, "POST / HTTP/1.1\r\nHost: a\r\n\r\n"+message, "")
	r.want(t, strings.Repeat("x", maxCommandBytes)+"\r\n"+message, "")
}

func TestMailNeedsLHLOAsTheFirstCommand(t *testing.T) {
	r := startRig(t, "::1")
	const commands = "lhlo mx\r\nMAIL FROM:<>\r\nRCPT TO:<a@a.test>\r\n"
	r.want(t, commands+data(hi), "354 250", hi)
	r.want(t, "NOOP\r\n"+commands, "451 502")
}

func TestAStopAcknowledgesTheRunningHandler(t *testing.T) {
	r := startRig(t, "::1")
	idle, err := net.Dial("tcp", r.Addr().String())
	check(t, err)
	defer idle.Close()

	r.want(t, envelope("stop", "b")+data(hi), "354 250 451", hi)
	_, err = io.ReadAll(idle)
	check(t, err)
}

func FuzzServer(f *testing.F) {
	f.Add(envelope("a", "throw") + data(hi))
	f.Add(envelope("down", "reject") + bdat(hi))
	f.Fuzz(func(t *testing.T, text string) {
		r := startRig(t, "::1")
		if got := r.talk(t, text); strings.Contains(got, "\n554 ") {
			t.Errorf("an error became a permanent failure:\n%s", got)
		}
	})
}
