package js

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

func TestClientSocketAvoidsAnOpenHTTP2Connection(t *testing.T) {
	slowtest.Only(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) {
			if c, err := websocket.Accept(w, r, nil); err == nil {
				c.CloseNow()
			}
		}))
	server.EnableHTTP2, server.TLS = true, &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	server.StartTLS()
	defer server.Close()
	rt := New(Config{})
	defer rt.Close()
	rt.transport.TLSClientConfig = &tls.Config{
		RootCAs: server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}
	req, _ := outgoing(http.MethodGet, server.URL, "", nil, nil)
	resp, err := rt.transport.RoundTrip(req.Clone(t.Context()))
	if err != nil || resp.ProtoMajor != 2 {
		t.Fatal(resp, err)
	}
	resp.Body.Close()
	conn, resp, err := dialSocket(rt.transport, req, new(handshake.Writer))
	if conn == nil {
		t.Fatal(resp, err)
	}
	conn.CloseNow()
}
