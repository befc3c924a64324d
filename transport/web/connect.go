package web

import (
	"errors"
	"net/http"
	"slices"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// Connect upgrades the request to a WebSocket to an object whose class implements
// actor.SocketHandler. It returns once the object has accepted or refused the socket. An
// application's pages use it, for example after a login. Pages of other origins are refused, unless
// Config.Origins names them.
//
// The request must have come through [NewHandler]. So give your own mux to that, as Config.Pages.
//
// The object finds the principal that WithCaller set in actor.SocketRequest.
func Connect(w http.ResponseWriter, r *http.Request, ref actor.Ref) {
	if bad := checkUpgrade(r); bad != nil {
		refuseUpgrade(w, bad)
		return
	}
	h, ok := handshake.PortOf(r.Context()).(*port)
	if !ok {
		writeError(w, &actor.Error{Code: actor.CodeInternal, Outcome: actor.MayHaveRun,
			Message: "web.Connect works only in Config.Pages of web.NewHandler, and this request " +
				"did not come through it"})
		return
	}
	if bad := h.gate.checkOrigin(r); bad != nil {
		writeError(w, bad)
		return
	}
	h.connect(w, r, ref.ID())
}

// connectTarget answers GET /v1/objects/{class}/{key}/ for WebSockets.
func (h *handler) connectTarget(w http.ResponseWriter, r *http.Request) {
	if bad := checkUpgrade(r); bad != nil {
		refuseUpgrade(w, bad)
		return
	}
	id, bad := readObject(r)
	if bad != nil {
		writeError(w, bad)
		return
	}
	h.connect(w, r, id)
}

// connect opens a WebSocket to an object.
func (h *handler) connect(w http.ResponseWriter, r *http.Request, id actor.ID) {
	s, done, bad := h.sockets.enter(r)
	if bad != nil {
		h.refuse(w, id, bad)
		return
	}
	caller := Caller(r)
	to, err := h.open(r.Context(), id, subscription.Open{Path: r.URL.Path, Query: r.URL.RawQuery,
		Header: h.chooseHeader(r, id.Class), Role: caller.Role, Name: caller.Name,
		URL: wholeURL(r)}, s.send)
	if err != nil {
		done()
		h.refuseSocket(w, r, id, err)
		return
	}
	if a, ok := to.(accepted); ok {
		s.limit = a.MessageLimit()
		addHeader(w, a.header)
	}
	s.begin(w, r, chooseProtocol(w, r), to, done)
}

// chooseHeader returns the headers that an object sees. A class that is not the program's own may
// be a Worker's, which trusts the edge's headers here as it does in a request from its Worker.
func (h *handler) chooseHeader(r *http.Request, class string) http.Header {
	isNamed := func(c actor.Class) bool { return c.Name() == class }
	if slices.ContainsFunc(h.Classes, isNamed) {
		return r.Header
	}
	return h.edge.CleanHeader(r)
}

// accepted is a socket of an object, with the headers that the object adds to the upgrade.
type accepted struct {
	*gateway.Socket
	header http.Header
}

func wholeURL(r *http.Request) string {
	if r.TLS != nil {
		return "https://" + r.Host + r.URL.RequestURI()
	}
	return "http://" + r.Host + r.URL.RequestURI()
}

// begin upgrades the request, and serves the socket on another goroutine.
func (s *socket) begin(w http.ResponseWriter, r *http.Request, protocols []string, to events,
	done func()) {
	conn, err := s.upgrade(w, r, protocols)
	go func() { // net/http keeps more memory for a handler that has not returned
		defer done()
		if err != nil { // the browser disconnected, or its request was invalid
			s.port.backlog.shut(s)
			to.Closed(int(websocket.StatusAbnormalClosure), "")
			return
		}
		s.serve(conn, to)
	}()
}

func (h *handler) refuseSocket(w http.ResponseWriter, r *http.Request, id actor.ID, err error) {
	if own, ok := errors.AsType[*gateway.Refused](err); ok {
		writeProblem(w, own.Status, &actor.Error{Code: actor.CodeApp, Outcome: actor.Ran,
			Object: id, Message: own.Text})
		return
	}
	h.failed(w, r, target{class: id.Class, key: id.Key, method: "Accept"}, asError(err))
}
