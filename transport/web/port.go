package web

import (
	"context"
	"net/http"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// port is what requests to Config.Pages know of their handler. It implements handshake.Port.
type port struct {
	*handler
	gateway *gateway.Gateway
}

// objectEnd is a socket that an object has accepted.
type objectEnd struct {
	*gateway.Socket
	handshake.Relay
}

func (p *port) Open(ctx context.Context, id actor.ID,
	r subscription.Open) (_ handshake.End, answer *subscription.Opened, err error) {
	end := new(objectEnd)
	if end.Socket, answer, err = p.gateway.Ask(ctx, id, r, end.Send); end.Socket == nil {
		return nil, answer, err
	}
	return end, answer, nil
}

func (p *port) Upgrade(w http.ResponseWriter, r *http.Request, header http.Header,
	to handshake.End) {
	lost := func() { to.Closed(int(websocket.StatusAbnormalClosure), "") }
	if bad := checkUpgrade(r); bad != nil {
		refuseUpgrade(w, bad)
		go lost()
		return
	}
	s, done, bad := p.sockets.enter(r)
	if bad != nil {
		writeError(w, bad)
		go lost()
		return
	}
	s.limit = transport.MaxWideMessage // only JavaScript has Ends
	to.Attach(s.send)
	addHeader(w, header)
	s.begin(w, r, nil, to, done)
}
