package httpport

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/transport/secure"
)

// sessionTime is how long a console login lasts.
const sessionTime = 30 * 24 * time.Hour

// sign returns an HMAC of text, keyed with the token. So a session is valid on all nodes with that
// token, ends when the token changes, and does not reveal the token.
func (g *guard) sign(text string) string {
	m := hmac.New(sha256.New, []byte(g.token))
	m.Write([]byte("console " + text))
	return hex.EncodeToString(m.Sum(nil))
}

// cookieName differs between clusters: browsers send a host's cookies to all its ports.
func (g *guard) cookieName() string { return "ringfence_" + g.sign("name")[:8] }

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

// setCookie sets a cookie under the name that listCookies looks for.
func (g *guard) setCookie(w http.ResponseWriter, c http.Cookie) {
	if g.isPublic && c.Secure {
		c.Name, c.Path = hostPrefix+c.Name, "/"
	}
	http.SetCookie(w, &c)
}

func (g *guard) hasSession(r *http.Request) bool {
	return slices.ContainsFunc(g.listCookies(r, g.cookieName()), g.isSession)
}

func (g *guard) isSession(c *http.Cookie) bool {
	until, signed, _ := strings.Cut(c.Value, ".")
	t, err := strconv.ParseInt(until, 10, 64)
	return err == nil && hmac.Equal([]byte(signed), []byte(g.sign(until))) && time.Now().Unix() < t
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
	until := strconv.FormatInt(time.Now().Add(sessionTime).Unix(), 10)
	c := g.cookie(r, until+"."+g.sign(until), int(sessionTime/time.Second))
	switch {
	case g.isClusterToken(given):
		t, err := g.tokens.FindByText(given)
		if err != nil {
			answerRefusal(w, err)
			return
		}
		secret, _ := secure.ParseAccessToken(given) // FindByText has just done so
		c.Name, c.Value = nameTokenCookie(r), signSession(t, until, secret.Proof())
	case g.token == "" || !g.isToken(given):
		answerProblem(w, http.StatusUnauthorized, errToken)
		return
	default:
		g.endTokenSession(w, r) // it would come first
	}
	g.setCookie(w, *c)
	w.WriteHeader(http.StatusNoContent)
}

// endTokenSession removes the cookie of a token of the cluster, if the request has one.
func (g *guard) endTokenSession(w http.ResponseWriter, r *http.Request) {
	ended := g.cookie(r, "", -1)
	if ended.Name = nameTokenCookie(r); len(g.listCookies(r, ended.Name)) > 0 {
		g.setCookie(w, *ended)
	}
}

// logout answers POST /v1/admin/logout.
func (g *guard) logout(w http.ResponseWriter, r *http.Request) {
	if err := g.pages.Check(r); err != nil {
		answerProblem(w, http.StatusForbidden, err)
		return
	}
	g.setCookie(w, *g.cookie(r, "", -1))
	g.endTokenSession(w, r)
	w.WriteHeader(http.StatusNoContent)
}

// cookie returns the session's cookie. It has no path, so the browser takes the directory of the
// request as it knows it, with the prefix of a proxy. With TLS, also that of a proxy, it is Secure;
// otherwise one http:// link to the site would send it in plain text.
func (g *guard) cookie(r *http.Request, value string, age int) *http.Cookie {
	return &http.Cookie{Name: g.cookieName(), Value: value, MaxAge: age, HttpOnly: true,
		SameSite: http.SameSiteStrictMode, Secure: isSecure(r)}
}
