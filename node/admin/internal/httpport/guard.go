package httpport

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// Tokens are those of `token create`. *tokens.Service describes the methods.
type Tokens interface {
	HasTokens() bool
	FindByText(text string) (*tokens.Token, error)
	FindValid(id string) (*tokens.Token, error)
	Admit(tcp.Principal) error
}

// guard decides who may use /v1/admin/: callers with the token of the node or one of the cluster,
// or, while the node has none, its own user and root on this machine.
type guard struct {
	token    string
	pages    *origin.Rules
	tokens   Tokens // may be nil
	isPublic bool
}

var (
	errToken = errors.New("this needs a token from `token create`, or that of " +
		"--admin-token-file: send it as a bearer token, or type it into the console")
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

// guarded gives each request a guard with the token of that moment.
func (c *Config) guarded(handler func(*guard) http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler(&guard{c.Token(), c.Origins, c.Tokens, c.IsPublic}).ServeHTTP(w, r)
	})
}

// endWithToken returns a context that ends with the token of a request. A tail runs for as long as
// its client likes, and would otherwise go on reading events with a leaked one.
func (c *Config) endWithToken(ctx context.Context, g *guard,
	who tcp.Principal) (context.Context, context.CancelFunc) {
	isValid := func() bool { return c.Token() == g.token }
	if who.Token != "" {
		isValid = func() bool { return c.Tokens.Admit(who) == nil }
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for ctx.Err() == nil && isValid() {
			sleep.For(ctx, tokenPause)
		}
	}()
	return ctx, cancel
}

// admit returns the sender of a request. Without a token of the cluster, it is an admin with no
// name.
func (g *guard) admit(r *http.Request) (tcp.Principal, error) {
	if err := g.pages.Check(r); err != nil {
		return tcp.Principal{}, err
	}
	given, isBearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	var t *tokens.Token
	var err error
	if isBearer && g.isClusterToken(given) {
		if t, err = g.tokens.FindByText(given); err != nil {
			return tcp.Principal{}, err
		}
	} else if !isBearer {
		t, err = g.findTokenSession(r)
	}
	if t != nil {
		return t.Principal(), nil
	}
	if refusal := g.admitAdmin(r); refusal != nil {
		return tcp.Principal{}, cmp.Or(err, refusal)
	}
	return tcp.Principal{Role: tcp.RoleAdmin}, nil
}

// admitAdmin admits the holder of the node's own token, or this machine.
func (g *guard) admitAdmin(r *http.Request) error {
	if g.token == "" {
		err := g.admitLocal(r)
		if err != nil && g.asksForToken() {
			return errToken
		}
		return err
	}
	if given, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		// A script may send the token's file as it is, with its byte-order mark.
		if !g.isToken(given) && !g.isToken(strings.TrimPrefix(given, "\ufeff")) {
			return errToken
		}
		return nil
	}
	if !g.hasNodeSession(r) {
		return errToken
	}
	return nil
}

// asksForToken reports whether callers from anywhere may have a token.
func (g *guard) asksForToken() bool {
	return g.token != "" || g.isPublic || g.tokens != nil && g.tokens.HasTokens()
}

// protect serves the console's pages to callers that may type the token. The pages hold no data.
func (g *guard) protect(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !g.asksForToken() {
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

// admitLocal admits local requests. It also checks the Host header, against DNS rebinding: a
// foreign site can point its name at this machine. The browser then treats the port as the site's
// own, and sends no Origin header with a GET.
func (g *guard) admitLocal(r *http.Request) error {
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	if g.isPublic || !origin.IsLocal(strings.Trim(host, "[]")) {
		return errRemote
	}

	if err := g.pages.CheckLocal(r); errors.Is(err, origin.ErrRemote) {
		return errRemote
	} else if err != nil {
		return fmt.Errorf("cannot serve this request without a token: %w; send it as the node's "+
			"user or root, or start it with RINGFENCE_INSECURE=1, which admits all users; the "+
			"command node also takes --insecure, or --admin-token-file, whose token others can send",
			err)
	}
	return nil
}

// isClusterToken reports whether a text is meant as one of Tokens. The token of --admin-token-file
// may look like anything, so it comes first.
func (g *guard) isClusterToken(text string) bool {
	return g.tokens != nil && strings.Contains(text, secure.AccessTokenPrefix) && !g.isToken(text)
}
