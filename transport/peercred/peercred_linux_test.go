package peercred

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"testing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// connect returns both ends of a connection to host, on a listener at the address listen.
func connect(t *testing.T, listen, host string) (client *net.TCPConn, server net.Conn) {
	t.Helper()
	ln := must(net.Listen("tcp", listen))
	defer ln.Close()
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	client = must(net.Dial("tcp", net.JoinHostPort(host, port))).(*net.TCPConn)
	t.Cleanup(func() { client.Close() })
	if err := CheckDialed(client); err != nil {
		t.Errorf("before it is accepted at %s: %v", listen, err)
	}

	server = must(ln.Accept())
	t.Cleanup(func() { server.Close() })
	return client, server
}

func TestOwnConnectionsAreTrusted(t *testing.T) {
	if err := Supported(); err != nil {
		t.Fatal(err)
	}
	cases := [][2]string{{"127.0.0.1:0", "127.0.0.1"}, {"127.0.0.2:0", "127.0.0.2"},
		{":0", "127.0.0.1"}} // a listener for both families sees mapped addresses
	if ln, err := net.Listen("tcp", "[::1]:0"); err == nil {
		ln.Close()
		cases = append(cases, [2]string{"[::1]:0", "::1"})
	}

	for _, c := range cases {
		client, server := connect(t, c[0], c[1])
		if err := errors.Join(CheckDialed(client), CheckAccepted(server)); err != nil {
			t.Errorf("%v: %v", c, err)
		}
		client.CloseWrite()
		if err := CheckAccepted(server); err != nil {
			t.Errorf("%v, half closed: %v", c, err)
		}
	}
}

func TestClosedPeerIsNotTrusted(t *testing.T) {
	client, server := connect(t, "127.0.0.1:0", "127.0.0.1")
	client.Close()
	if err := CheckAccepted(server); !errors.Is(err, ErrStranger) {
		t.Errorf("after a close: %v", err)
	}

	client, server = connect(t, "127.0.0.1:0", "127.0.0.1")
	client.SetLinger(0)
	client.Close()
	if err := CheckAccepted(server); !errors.Is(err, ErrStranger) {
		t.Errorf("after a reset: %v", err)
	}
}

func TestListenerDoesNotVouchForAClient(t *testing.T) {
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	defer ln.Close()
	err := checkClient(addrPort(ln.Addr()), netip.MustParseAddrPort("127.0.0.1:1"))
	if !errors.Is(err, ErrStranger) {
		t.Error(err)
	}
}

func TestOnlyOwnUserAndRootAreTrusted(t *testing.T) {
	own := uint32(os.Geteuid())
	for uid, want := range map[uint32]error{0: nil, own + 1: ErrStranger} {
		if err := (socket{uid: uid, isHeld: true}).check(); !errors.Is(err, want) {
			t.Errorf("user %d: %v", uid, err)
		}
	}
}

func TestPacketNeedsAnOpenSocketAtItsAddress(t *testing.T) {
	to := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	bound := must(net.ListenPacket("udp", "127.0.0.1:0"))
	if err := CheckPacket(bound.LocalAddr(), to); err != nil {
		t.Errorf("open: %v", err)
	}
	bound.Close()
	if err := CheckPacket(bound.LocalAddr(), to); !errors.Is(err, ErrStranger) {
		t.Errorf("closed: %v", err)
	}

	everywhere := must(net.ListenPacket("udp", ":0"))
	defer everywhere.Close()
	from := &net.UDPAddr{IP: to.IP, Port: everywhere.LocalAddr().(*net.UDPAddr).Port}
	if err := CheckPacket(from, to); !errors.Is(err, ErrStranger) {
		t.Errorf("bound to all addresses: %v", err)
	}
}

func TestRequestsOfAConnectionShareOneLookup(t *testing.T) {
	client, server := connect(t, "127.0.0.1:0", "127.0.0.1")
	request := func(ctx context.Context) *http.Request {
		ctx = context.WithValue(ctx, http.LocalAddrContextKey, server.LocalAddr())
		r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
		r.RemoteAddr = server.RemoteAddr().String()
		return r
	}
	shared := ConnContext(t.Context(), server)
	if err := CheckRequest(request(shared)); err != nil {
		t.Fatal(err)
	}

	client.Close() // another lookup would fail
	if err := CheckRequest(request(shared)); err != nil {
		t.Errorf("the second request: %v", err)
	}
	if err := CheckRequest(request(t.Context())); !errors.Is(err, ErrStranger) {
		t.Errorf("without ConnContext: %v", err)
	}
}
