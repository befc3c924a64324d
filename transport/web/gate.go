package web

import (
	"net/http"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// gate controls access to /v1/.
type gate struct {
	Config
	pages *origin.Rules
}

func newGate(c Config) (*gate, error) {
	pages, err := origin.New(c.Origins)
	return &gate{c, pages}, err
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
		return r, false
	}
	writeError(w, g.noWay())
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
	if g.pages.Check(as) == nil {
		return nil
	}
	return refusal(actor.CodeForbidden, "the page at %.200q may not call this port: --web-origin "+
		"names pages of other origins that may", r.Header.Get("Origin"))
}

// noWay returns the refusal of a port without Authenticate, where no login could help.
func (g *gate) noWay() *actor.Error {
	if g.Loopback {
		return refusal(actor.CodeForbidden,
			"this port serves calls from its own machine alone, and none that a proxy passes on")
	}
	return refusal(actor.CodeUnauthenticated,
		"this port lets nobody call objects: its program has no Authenticate, and was not "+
			"started with --web-open")
}

func (g *gate) fromHere(r *http.Request) bool { return g.Loopback && g.pages.FromHere(r) }
