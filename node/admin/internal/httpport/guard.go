package httpport

import (
	"context"
	"crypto/subtle"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/ringfence/ringfence/ring/sleep"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// guard decides who may use /v1/admin/: callers with the token, or, while there is none, this
// machine.
type guard struct {
	token string
	pages *origin.Rules
}

var (
	errToken = errors.New("this needs the token of --admin-token-file: " +
		"send it as a bearer token, or type it into the console")
	errRemote = errors.New("without --admin-token-file only this machine has access, " +
		"and not through a proxy or with HTTP/1.0")
	errWorker = errors.New("cannot serve the request: Workers may not use this port, " +
		"even with the token; call objects through a binding")
)

// refuseWorkers keeps Workers from all but the probes. A token does not help them: a Worker that
// passes its visitor's headers on may carry an operator's login without knowing it.
func refuseWorkers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if origin.FromWorker(r) && r.URL.Path != "/healthz" && r.URL.Path != "/readyz" {
			answerProblem(w, http.StatusForbidden, errWorker)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// tokenPause is the time between two checks whether the token of a running request is still valid.
const tokenPause = time.Second

// guarded gives each request a guard with the token of that moment. A tail runs for as long as its
// client likes, so it ends with its token: otherwise a leaked one would go on reading events.
func (c *Config) guarded(handler func(*guard) http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g := &guard{c.Token(), c.Origins}
		if r.PathValue("name") == "tail" {
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			r = r.WithContext(ctx)
			go func() {
				defer cancel()
				for ctx.Err() == nil && c.Token() == g.token {
					sleep.For(ctx, tokenPause)
				}
			}()
		}
		handler(g).ServeHTTP(w, r)
	})
}

func (g *guard) admit(r *http.Request) error {
	if err := g.pages.Check(r); err != nil {
		return err
	}
	if g.token == "" {
		return g.admitLocal(r)
	}
	if given, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		// A script may send the token's file as it is, with its byte-order mark.
		if !g.isToken(given) && !g.isToken(strings.TrimPrefix(given, "\ufeff")) {
			return errToken
		}
		return nil
	}
	if !g.hasSession(r) {
		return errToken
	}
	return nil
}

// protect serves the console's pages to callers that may type the token. The pages hold no data.
func (g *guard) protect(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.token == "" {
			if err := g.admitLocal(r); err != nil {
				http.Error(w, err.Error(), http.StatusForbidden)
				return
			}
		}
		pages.ServeHTTP(w, r)
	})
}

func (g *guard) isToken(given string) bool {
	return subtle.ConstantTimeCompare([]byte(given), []byte(g.token)) == 1
}

// admitLocal admits requests from this machine. It also checks the Host header, against DNS
// rebinding: a foreign site can point its name at this machine. The browser then treats the port as
// the site's own, and sends no Origin header with a GET.
func (g *guard) admitLocal(r *http.Request) error {
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	if !g.pages.FromHere(r) || !origin.IsLocal(strings.Trim(host, "[]")) {
		return errRemote
	}
	return nil
}
