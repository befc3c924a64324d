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

func (g *guard) hasSession(r *http.Request) bool {
	return slices.ContainsFunc(r.CookiesNamed(g.cookieName()), g.isSession)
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
	http.SetCookie(w, c)
	w.WriteHeader(http.StatusNoContent)
}

// endTokenSession removes the cookie of a token of the cluster, if the request has one.
func (g *guard) endTokenSession(w http.ResponseWriter, r *http.Request) {
	ended := g.cookie(r, "", -1)
	if ended.Name = nameTokenCookie(r); len(r.CookiesNamed(ended.Name)) > 0 {
		http.SetCookie(w, ended)
	}
}

// logout answers POST /v1/admin/logout.
func (g *guard) logout(w http.ResponseWriter, r *http.Request) {
	if err := g.pages.Check(r); err != nil {
		answerProblem(w, http.StatusForbidden, err)
		return
	}
	ended := g.cookie(r, "", -1)
	http.SetCookie(w, ended)
	ended.Path = "/v1/admin/" // as nodes of 0.1.0 set it
	http.SetCookie(w, ended)
	g.endTokenSession(w, r)
	w.WriteHeader(http.StatusNoContent)
}

// cookie returns the session's cookie. It has no path, so the browser takes the directory of the
// request as it knows it, with the prefix of a proxy. With TLS, also that of a proxy, it is Secure;
// otherwise one http:// link to the site would send it in plain text.
func (g *guard) cookie(r *http.Request, value string, age int) *http.Cookie {
	return &http.Cookie{Name: g.cookieName(), Value: value, MaxAge: age, HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https:") ||
			strings.HasPrefix(r.Header.Get("X-Forwarded-Proto"), "https")}
}
