package node

import (
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
)

// TestConsoleStaysBelowAPrefix follows redirects, logs in and out and begins a tail, through a
// proxy that has TLS and removes a prefix.
func TestConsoleStaysBelowAPrefix(t *testing.T) {
	t.Parallel()
	p := probe(t, func(c *Config) { c.AdminToken = "secret" })
	defer p.Close()
	to, err := url.Parse(p.url)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/rf/", http.StripPrefix("/rf", httputil.NewSingleHostReverseProxy(to)))
	proxy := httptest.NewTLSServer(mux)
	defer proxy.Close()
	browser := proxy.Client()
	if browser.Jar, err = cookiejar.New(nil); err != nil {
		t.Fatal(err)
	}
	send := func(method, path, body string, want int) *http.Response {
		t.Helper()
		r, err := http.NewRequest(method, proxy.URL+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Origin", proxy.URL)
		res, err := browser.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("%s leads to %s with %s, want %d", path, res.Request.URL, res.Status, want)
		}
		return res
	}
	send("GET", "/rf/", "", 200)
	send("GET", "/rf/ui", "", 200)
	login := send("POST", "/rf/v1/admin/login", `{"token":"secret"}`, 204)
	if !login.Cookies()[0].Secure {
		t.Error("the browser would also send the cookie without TLS")
	}
	if leaked := browser.Jar.Cookies(login.Request.URL.JoinPath("../../../page")); leaked != nil {
		t.Errorf("other pages of the site get %v", leaked)
	}
	if h := send("GET", "/rf/v1/admin/tail", "", 200).Header; h.Get("X-Accel-Buffering") != "no" {
		t.Errorf("nginx would hold the tail back: %v", h)
	}
	send("POST", "/rf/v1/admin/logout", "", 204)
	send("GET", "/rf/v1/admin/tail", "", 401)
}

func TestLogoutRemovesTheCookie(t *testing.T) {
	t.Parallel()
	p := probe(t, func(c *Config) { c.AdminToken = "secret" })
	defer p.Close()
	jar, err := cookiejar.New(nil)
	at, err2 := url.Parse(p.url + "/v1/admin/login")
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	_, _, h := p.post(t, "login", `{"token":"secret"}`)
	cookie := (&http.Response{Header: h}).Cookies()[0]
	if cookie.Secure {
		t.Error("the browser would drop the cookie of a port without TLS")
	}
	jar.SetCookies(at, []*http.Cookie{cookie})
	_, _, h = p.post(t, "logout", "")
	jar.SetCookies(at, (&http.Response{Header: h}).Cookies())
	if jar.Cookies(at) != nil {
		t.Errorf("after the logout: %v", jar.Cookies(at))
	}
}
