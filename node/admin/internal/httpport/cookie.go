package httpport

import (
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/transport/secure"
)

// nodeCookieName names the cookie for the node's own token. It differs between clusters, because
// browsers send a host's cookies to all its ports.
func (g *guard) nodeCookieName() string { return "ringfence_" + sign([]byte(g.token), "name")[:8] }

// tokenCookieName names the cookie for one of Tokens. It differs between ports instead.
func tokenCookieName(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	if _, err := strconv.Atoi(port); err != nil {
		port = ""
	}
	return "ringfence_token" + port
}

// hostPrefix makes a browser take a cookie only from the host itself. Workers serve hosts below the
// console's, and could otherwise set its cookie: the operator would then work in their session.
const hostPrefix = "__Host-"

// isSecure reports whether the browser is known to use TLS, if only up to a proxy.
func isSecure(r *http.Request) bool {
	return r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https:") ||
		strings.HasPrefix(r.Header.Get("X-Forwarded-Proto"), "https")
}

// listCookies returns the cookies with a name that may count for a request.
func (g *guard) listCookies(r *http.Request, name string) []*http.Cookie {
	if !g.isPublic {
		return r.CookiesNamed(name)
	}

	// A browser sends even a strict cookie for the pages of a Worker, which are of the same site.
	unsafe := *r
	unsafe.Method = http.MethodPost
	if g.pages.Check(&unsafe) != nil {
		return nil
	}
	if own := r.CookiesNamed(hostPrefix + name); len(own) > 0 || isSecure(r) {
		return own
	}
	return r.CookiesNamed(name)
}

// setCookie sets a cookie under the name that listCookies looks for. A negative age removes it.
//
// The cookie has no path, so the browser takes the request's directory as it sees it, including a
// proxy's prefix. With TLS, even if only up to a proxy, it is Secure; otherwise one http:// link to
// the site would send it in plain text.
func (g *guard) setCookie(w http.ResponseWriter, r *http.Request, name, value string, age int) {
	c := http.Cookie{Name: name, Value: value, MaxAge: age, HttpOnly: true,
		SameSite: http.SameSiteStrictMode, Secure: isSecure(r)}
	if g.isPublic && c.Secure {
		c.Name, c.Path = hostPrefix+name, "/"
	}
	http.SetCookie(w, &c)
}

// login answers POST /v1/admin/login: the console sends the token once, and gets a cookie.
func (g *guard) login(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Token string `json:"token"`
	}
	err := g.pages.Check(r)
	if err == nil {
		var body []byte
		if body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, httpHeaderBytes)); err == nil {
			err = jsonbody.Decode(body, &q)
		}
	}
	if err != nil {
		answerProblem(w, http.StatusBadRequest, err)
		return
	}

	given := strings.TrimSpace(q.Token)
	s := session{until: time.Now().Add(sessionTime).Unix()}
	name, key := g.nodeCookieName(), []byte(g.token)
	switch {
	case g.isClusterToken(given):
		t, err := g.tokens.FindByText(given)
		if err != nil {
			answerRefusal(w, err)
			return
		}
		secret, _ := secure.ParseAccessToken(given) // FindByText has just done so
		s.tokenID, s.proof = t.ID, secret.Proof()
		name, key = tokenCookieName(r), t.SessionKey
	case g.token == "" || !g.isToken(given):
		answerProblem(w, http.StatusUnauthorized, errToken)
		return
	default:
		g.endTokenSession(w, r) // it would come first
	}

	g.setCookie(w, r, name, s.encode(key), int(sessionTime/time.Second))
	w.WriteHeader(http.StatusNoContent)
}

// endTokenSession removes the cookie of a token of the cluster, if the request has one.
func (g *guard) endTokenSession(w http.ResponseWriter, r *http.Request) {
	if name := tokenCookieName(r); len(g.listCookies(r, name)) > 0 {
		g.setCookie(w, r, name, "", -1)
	}
}

// logout answers POST /v1/admin/logout.
func (g *guard) logout(w http.ResponseWriter, r *http.Request) {
	if err := g.pages.Check(r); err != nil {
		answerProblem(w, http.StatusForbidden, err)
		return
	}
	g.setCookie(w, r, g.nodeCookieName(), "", -1)
	g.endTokenSession(w, r)
	w.WriteHeader(http.StatusNoContent)
}
