package origin

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func rules(t *testing.T, others ...string) *Rules {
	t.Helper()
	p, err := New(others)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// local returns a request as a program on this machine sends it.
func local(method string) *http.Request {
	r := httptest.NewRequest(method, "http://localhost:7423/", nil)
	r.RemoteAddr = "127.0.0.1:5"
	return r
}

func TestWhatShowsAProxyIsNotLocal(t *testing.T) {
	p := rules(t)
	r := local("POST")
	r.Header.Set("X-Request-Id", "1")
	if !p.FromHere(r) {
		t.Error("a request without a sign of a proxy is not local")
	}
	r.ProtoMinor = 0
	if p.FromHere(r) {
		t.Error("HTTP/1.0 is local")
	}
	for _, name := range []string{"Forwarded", "Via", "X-Real-IP", "X-Forwarded-For",
		"x-forwarded-proto", "X-Forwarded-Host", "X-Forwarded-Anything", "X-Forwarded",
		"X-Original-Forwarded-For", "X-Client-IP", "True-Client-IP", "CF-Connecting-IP"} {
		for _, value := range []string{"127.0.0.1", ""} {
			r := local("POST")
			r.Header.Set(name, value)
			if p.FromHere(r) {
				t.Errorf("%s: %q is local", name, value)
			}
		}
	}
}

func TestOriginsMatchWhatBrowsersSend(t *testing.T) {
	for given, sent := range map[string]string{
		"https://shop.example.com":      "https://shop.example.com",
		"HTTPS://Shop.Example.com":      "https://shop.example.com",
		"https://shop.example.com:443":  "https://shop.example.com",
		"http://shop.example.com:80":    "http://shop.example.com",
		"http://shop.example.com:443":   "http://shop.example.com:443",
		"https://shop.example.com:":     "https://shop.example.com",
		"http://my_host:03000":          "http://my_host:3000",
		"http://192.0.2.1:80":           "http://192.0.2.1",
		"http://[2001:DB8:0:0::1]:8080": "http://[2001:db8::1]:8080",
		"http://[::ffff:192.0.2.1]":     "http://[::ffff:c000:201]",
		"https://xn--bcher-kva.example": "https://xn--bcher-kva.example",
		"capacitor://App":               "capacitor://App",
	} {
		p, r, w := rules(t, given), local("POST"), httptest.NewRecorder()
		r.Header.Set("Origin", sent)
		p.AnswerPreflight(w, r)
		if err := p.Check(r); err != nil || !p.FromHere(r) ||
			w.Header().Get("Access-Control-Allow-Origin") != sent {
			t.Errorf("%s does not allow %s: %v, %v", given, sent, err, w.Header())
		}
	}
}

func TestOriginsThatCannotMatchAreRefused(t *testing.T) {
	for _, given := range []string{"", "*", "null", "shop.example.com", "localhost:3000",
		"https://", "https://:443", "https://*.example.com", "https://shop.example.com:*",
		"https://shop.example.com/", "https://shop.example.com?", "https://shop.example.com#",
		"https://ann:secret@shop.example.com", "https://bücher.example", "https://a.example;b",
		"https://shop.example.com:65536", "wss://shop.example.com", "http://127.1",
		"http://0x7f000001", "http://[fe80::1%25eth0]", "chrome-extension://*"} {
		if _, err := New([]string{given}); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", given, err)
		}
	}
}

func TestAllowedSitesMaySendAnyHeader(t *testing.T) {
	const shop, asked = "https://shop.example", "content-type,tracestate,x-api-key"
	for from, want := range map[string]string{shop: asked, "https://other.example": ""} {
		r, w := local("OPTIONS"), httptest.NewRecorder()
		r.Header.Set("Origin", from)
		r.Header.Set("Access-Control-Request-Method", "POST")
		r.Header.Set("Access-Control-Request-Headers", asked)
		answered := rules(t, shop).AnswerPreflight(w, r)
		if got := w.Header().Get("Access-Control-Allow-Headers"); got != want ||
			answered != slices.Contains(w.Header()["Vary"], "Access-Control-Request-Headers") {
			t.Errorf("%s: %v", from, w.Header())
		}
	}
}
