package js

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/event"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// upgrades numbers the upgrade requests of an object. Nothing tells which of them has made a
// socket. But once all that were under way then are answered, no response will name it, and it must
// be closed. Otherwise it would gather the object's broadcasts forever.
type upgrades struct {
	newest int
	open   []int     // in ascending order
	first  time.Time // when the instance's first one began, and then when it ended
}

func (u *upgrades) begin() int {
	u.newest++
	u.open = append(u.open, u.newest)
	return u.newest
}

// end returns the oldest request that is still under way.
func (u *upgrades) end(number int) (oldest int) {
	u.open = slices.DeleteFunc(u.open, func(n int) bool { return n == number })
	if len(u.open) == 0 {
		return math.MaxInt32
	}
	return u.open[0]
}

// newestUpgrade is host.newestUpgrade. It returns 0 if none is under way.
func (s *step) newestUpgrade(engine.Args) (any, error) {
	if o := s.in.object; o != nil && len(o.upgrades.open) > 0 {
		return o.upgrades.newest, nil
	}
	return 0, nil
}

// Accept implements actor.SocketHandler. It runs the object's fetch, whose whole response goes back
// to the Worker. A browser that has come to /v1/objects/ gets the headers, or a refusal.
func (o *object) Accept(ctx context.Context, s *actor.Socket, r *actor.SocketRequest) error {
	defer o.pin().unpin()
	h, _ := ctx.Value(event.HandshakeKey{}).(*event.Handshake)
	if h == nil || h.URL == "" { // a large attachment would break its connection
		return actor.Refuse(http.StatusNotImplemented,
			"cannot open a WebSocket to a JavaScript class: this gateway is too old; update it")
	}
	if h.Request == nil && o.isPrivate() {
		return actor.Refuse(http.StatusForbidden, textPrivate)
	}
	if o.aliasOf != nil {
		return actor.Refuse(http.StatusNotFound,
			"cannot open a WebSocket: this is the old ID of a named object; use its name")
	}
	request, err := upgradeRequest(h, r)
	if err != nil {
		return badCall("cannot read the request for a WebSocket: %v", err)
	}
	a, k, err := o.upgrade(ctx, s, request)
	if t, ok := errors.AsType[*thrown](err); ok && h.Request != nil {
		if b, err := wrapContent(string(threw), callMethod, t.tree); err == nil {
			h.Response = b
			return actor.Refuse(http.StatusInternalServerError, "")
		}
	} else if ok {
		return actor.Refuse(http.StatusInternalServerError, "the object's fetch has failed")
	}
	if err != nil {
		return err
	}
	if h.Request != nil {
		b, err := encodeContent(callFetch, a.list())
		if err != nil {
			return err
		}
		h.Response = wrap(string(returned), b)
	}
	if k != nil {
		h.Header, h.Touch, h.Wide = parseLines(a.lines), !k.Hibernates, true
		return nil
	}
	switch {
	case h.Request != nil:
		return actor.Refuse(a.status, "")
	case a.status < http.StatusBadRequest:
		return actor.Refuse(http.StatusBadRequest,
			fmt.Sprintf("the object has answered with status %d and no WebSocket", a.status))
	}
	return actor.Refuse(a.status, cmp.Or(string(bodyOf(a.body)), a.statusText))
}

// upgradeRequest returns a request as object.fetch takes it.
func upgradeRequest(h *event.Handshake, r *actor.SocketRequest) (any, error) {
	if h.Request != nil {
		return decodeContent(callFetch, h.Request)
	}
	header := http.Header{"Upgrade": {"websocket"}} // the test kits send none
	for name, values := range r.Header {
		header[http.CanonicalHeaderKey(name)] = values
	}
	header.Del("CF-Connecting-IP") // objects trust it, and no Worker's port has set it
	return []any{http.MethodGet, h.URL, headerLines(header)}, nil
}

// upgrade runs the object's fetch. If the response names a socket, s becomes its far end.
func (o *object) upgrade(ctx context.Context, s *actor.Socket,
	request any) (answer, *socket, error) {
	if in := o.alive(); in == nil || !in.sockets.upgraded {
		o.upgrades.first = time.Now()
		defer func() { o.upgrades.first = time.Now() }()
	}
	number := o.upgrades.begin()
	v, err := o.fetch(ctx, request)
	oldest := o.upgrades.end(number)
	a, in := readAnswer(v), o.alive()
	name := a.socket
	a.socket = nil
	if in == nil {
		return a, nil, cmp.Or[error](err, errUpdated)
	}
	in.sockets.upgraded = true
	// The rest is short, and must not stop half way.
	ctx = context.WithoutCancel(ctx)
	defer o.use(in)()
	k := &socket{host: backendOf(s), named: true}
	if name != nil {
		in.addSocket(k)
	}
	if _, failed := in.event(ctx, nil, "socketUpgraded", name, k.number, oldest); failed != nil {
		in.removeSocket(k)
		return a, nil, failed
	}
	if name == nil {
		return a, nil, err
	}
	if !k.Hibernates {
		// It is work, so each deployment must start its clock. Otherwise a deferred one would let it
		// keep a secret that was replaced just before.
		in.enlist()
		err = k.save(ctx) // a later instance must find it, to close it
	}
	return a, k, err
}

const textNoUpgrade = `Worker tried to return a WebSocket in a response to a request which ` +
	`did not contain the header "Upgrade: websocket".`
