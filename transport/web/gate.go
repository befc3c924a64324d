package web

import (
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/peercred"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// gate controls access to /v1/.
type gate struct {
	Config
	pages *origin.Rules

	mu       sync.Mutex
	logged   time.Time // when logRefusal last wrote a line
	unlogged int       // refusals since then
}

func newGate(c Config) (*gate, error) {
	pages, err := origin.New(c.Origins)
	if err != nil {
		return nil, err
	}

	pages.AnyUser = c.Insecure || peercred.IsWaived()
	return &gate{Config: c, pages: pages}, nil
}

// admit checks access, and returns the request with its caller set. If done is true, admit has
// already responded.
func (g *gate) admit(w http.ResponseWriter, r *http.Request) (_ *http.Request, done bool) {
	if g.pages.AnswerPreflight(w, r) {
		return r, true
	}
	if bad := g.checkOrigin(r); bad != nil {
		writeError(w, bad)
		return r, true
	}
	if g.Authenticate != nil {
		p, err := g.Authenticate(r)
		if err == nil {
			return WithCaller(r, p), false
		}
		if !g.Open && !g.fromHere(r) {
			writeError(w, refusal(actor.CodeUnauthenticated, "%v", err))
			return r, true
		}
	}
	if g.Open || g.fromHere(r) {
		// An owner takes a call without any caller for a program's. It would run internal methods,
		// and give out the stored replies of other users. A middleware may have set the caller.
		return WithCaller(r, Caller(r)), false
	}
	writeError(w, g.noWay(r))
	return r, true
}

// checkOrigin refuses cross-origin requests, except from Config.Origins.
func (g *gate) checkOrigin(r *http.Request) *actor.Error {
	as := r
	if isUpgrade(r) {
		// A browser lets any page open a WebSocket, with GET and with the user's cookies. So check
		// an upgrade like a POST.
		copied := *r
		copied.Method, as = http.MethodPost, &copied
	}
	if err := g.pages.Check(as); err != nil {
		return g.logRefusal(refusal(actor.CodeForbidden, "%v", err))
	}
	return nil
}

// noWay returns the refusal of a port without Authenticate, where no login could help.
func (g *gate) noWay(r *http.Request) *actor.Error {
	if g.Loopback {
		if err := g.pages.CheckLocal(r); err != nil && !errors.Is(err, origin.ErrRemote) {
			return g.logRefusal(refusal(actor.CodeForbidden, "cannot serve this call: %v; "+
				"call as the node's user or root, or start it with RINGFENCE_INSECURE=1", err))
		}
		return g.logRefusal(refusal(actor.CodeForbidden,
			"this port serves only calls from its own machine that use neither a proxy nor "+
				"HTTP/1.0, and none from Workers; "+
				"behind a proxy, give the program an Authenticate"))
	}
	return refusal(actor.CodeUnauthenticated,
		"this port refuses all calls to objects: "+
			"its program has no Authenticate, and was not started with --web-open")
}

// refusalPause is the least time between two lines about refusals, which any stranger can cause.
const refusalPause = 10 * time.Second

// logRefusal logs e and returns it. Browsers hide these refusals from the page, so the log is the
// only place where a person sees the cause.
func (g *gate) logRefusal(e *actor.Error) *actor.Error {
	g.mu.Lock()
	due, unlogged := time.Since(g.logged) >= refusalPause, g.unlogged
	g.unlogged++
	if due {
		g.logged, g.unlogged = time.Now(), 0
	}
	g.mu.Unlock()
	if due && g.Logger != nil {
		g.Logger.Warn("the web port refused a request", "error", e.Message, "unlogged", unlogged)
	}
	return e
}

func (g *gate) fromHere(r *http.Request) bool { return g.Loopback && g.pages.FromHere(r) }
