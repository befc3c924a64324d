package httpport

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// FuzzStrangers: whatever stands in a request, nobody gets in without the token, and the request
// in a query becomes JSON.
func FuzzStrangers(f *testing.F) {
	g := &guard{token: "secret"}
	key := []byte(g.token)
	f.Add("Bearer secre", ".9999999999..00", "class=Counter&limit=5")
	f.Add("Basic secret", "..."+sign(key, ".."), "copy=true&limit=-")
	f.Add("Bearer ", session{until: -1}.encode(key), "a=%ff")
	f.Fuzz(func(t *testing.T, authorization, cookie, query string) {
		r := &http.Request{Header: http.Header{"Authorization": {authorization},
			"Cookie": {g.nodeCookieName() + "=" + cookie}}}
		until, signed, _ := strings.Cut(cookie, "..")
		given, _ := strings.CutPrefix(authorization, "Bearer ")
		if g.hasNodeSession(r) && signed != sign(key, until+".") ||
			g.isToken(given) && given != g.token {
			t.Errorf("%q and %q let a stranger in", authorization, cookie)
		}
		values, _ := url.ParseQuery(query)
		if b, err := requestOf(values); err == nil && !json.Valid(b) {
			t.Errorf("%q becomes %q", query, b)
		}
	})
}
