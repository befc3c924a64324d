package rawtcp

import (
	"io"
	"net"
	"testing"

	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/transport"
)

func TestOwnProtocolsAreRefusedHoweverTheyAreCut(t *testing.T) {
	hello := transport.AppendFrame(nil, transport.Header{Kind: transport.KindHello},
		transport.AppendHello(nil, new(transport.Hello)))
	label := append([]byte{244, byte(len(gossip.Label))}, gossip.Label+"and more"...)
	for opening, want := range map[string]error{
		string(hello): ErrOwnProtocol, string(label): ErrOwnProtocol,
		"\x00\x00\x01\x00\x00\x03\x00\x00user\x00app": nil, "*1\r\n$4\r\nPING\r\n": nil,
	} {
		for _, size := range []int{1, 4, len(opening)} {
			near, far := net.Pipe()
			go io.Copy(io.Discard, far)
			var err error
			for c, rest := New(near), opening; rest != "" && err == nil; {
				n := min(size, len(rest))
				_, err = io.WriteString(c, rest[:n])
				rest = rest[n:]
			}
			near.Close()
			if err != want {
				t.Errorf("%q in pieces of %d: got %v, want %v", opening, size, err, want)
			}
		}
	}
}

func TestOnlyForeignLMTPServersCanBeGreeted(t *testing.T) {
	for text, want := range map[string]error{
		"220 ringfence LMTP Service Ready\r\n": ErrOwnProtocol,
		"220 ringfence Dovecot ready.\r\n":     nil,
	} {
		for _, readFirst := range []int{0, 5, len(text)} {
			near, far := net.Pipe()
			go io.Copy(io.Discard, far)
			go io.WriteString(far, text)
			c := New(near)

			got := make([]byte, len(text))
			io.ReadFull(c, got[:readFirst])
			io.WriteString(c, "lH")
			_, err := io.WriteString(c, "Lo a\r\n")
			io.ReadFull(c, got[readFirst:])
			near.Close()
			if err != want || string(got) != text {
				t.Errorf("after %d bytes of %q: got %v, and read %q", readFirst, text, err, got)
			}
		}
	}
}
