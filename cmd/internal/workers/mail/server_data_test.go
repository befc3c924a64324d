package mail

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// pipeListener has connections at which each write arrives as a read of its own.
type pipeListener struct {
	net.Listener
	conns chan net.Conn
	close func()
}

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error {
	l.close()
	return nil
}

// talkInPieces returns the replies to a text that ends with QUIT.
func talkInPieces(t *testing.T, pieces ...string) (r *rig, replies string) {
	near, far := net.Pipe()
	defer near.Close()
	conns := make(chan net.Conn, 1)
	conns <- far
	r = startRigAt(t, pipeListener{conns: conns, close: sync.OnceFunc(func() { close(conns) })},
		"::1")

	go func() {
		for _, piece := range pieces {
			_, _ = io.WriteString(near, piece) // the replies show a failure
		}
	}()
	text, _ := io.ReadAll(near)
	return r, string(text)
}

func cutAnywhere(random *rand.Rand, text string) (pieces []string) {
	for most := len(text)/200 + 1<<random.IntN(12); text != ""; {
		n := min(len(text), 1+random.IntN(most))
		pieces = append(pieces, text[:n])
		text = text[n:]
	}
	return pieces
}

// withDoubledDots applies RFC 5321, section 4.5.2.
func withDoubledDots(text string) string {
	return strings.ReplaceAll("\r\n"+text, "\r\n.", "\r\n..")[2:]
}

func TestDATAAndBDATAgreeWhereverReadsEnd(t *testing.T) {
	atoms := []string{"\r", "\r", "\n", "\r\n", "\r\n", ".", ".", "x", "\x00\xff", "DATA\r\n"}
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var text string
			if seed%20 == 0 { // the buffer ends among the atoms
				text = strings.Repeat("x", readBuffer-random.IntN(4))
			}
			for range random.IntN(20) {
				text += atoms[random.IntN(len(atoms))]
			}
			text += "\r\n"

			const next = "MAIL FROM:<>\r\nRCPT TO:<a@a.test>\r\n"
			all := envelope("a") + data(withDoubledDots(text)) + next
			for _, chunk := range cutAnywhere(random, text) {
				all += fmt.Sprintf("BDAT %d\r\n%s", len(chunk), chunk)
			}
			all += bdat("") + next + "data  \n" + withDoubledDots(text) + ".\r\nQUIT\r\n"

			r, replies := talkInPieces(t, cutAnywhere(random, all)...)
			got, want := fmt.Sprintf("%q", r.copies), fmt.Sprintf("%q", []string{text, text, text})
			if got != want || strings.Contains(replies, "\n5") || !strings.Contains(replies, "221") {
				t.Fatalf("seed %d: got %.200s, want %.200s, after\n%.999s", seed, got, want, replies)
			}
		})
	}
}

func TestOnlyTheDotIsRemovedFromALine(t *testing.T) {
	startRig(t, "::1").want(t, envelope("a")+data(".\rx\r\n.\n\r\n"), "250", "\rx\r\n\n\r\n")
}

// A mail server waits ten minutes for a reply (RFC 5321, section 4.5.3.2.6).
func TestRepliesComeBeforeTheMailServerGivesUp(t *testing.T) {
	for _, c := range []struct {
		text      string
		delivered int
		wait      time.Duration
	}{
		{envelope("8m", "8m1s") + data(hi), 2, 16*time.Minute + time.Second},
		{envelope("1h") + data(hi), 0, handlerTime},
		{envelope("8m") + bdat(hi), 1, 8 * time.Minute},
		{envelope("6m", "6m1s", "a") + bdat(hi), 1, 6 * time.Minute},
		{envelope("1s", "2s", "1h") + bdat(hi), 2, handlerTime + 3*time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			r, replies := talkInPieces(t, c.text+"QUIT\r\n")
			if len(r.copies) != c.delivered || time.Since(began) != c.wait {
				t.Errorf("%q: after %v:\n%s", c.text, time.Since(began), replies)
			}
		})
	}
}

func TestThePostmasterNeedsNoDomain(t *testing.T) {
	r := startRig(t, "::1")
	r.want(t, envelope()+"RCPT TO:<Postmaster>\r\n"+data(hi), "250 354 250", hi)
}
