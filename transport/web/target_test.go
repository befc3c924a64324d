package web

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
)

func TestKeyInQueryLooksLikeKeyInPath(t *testing.T) {
	for sent, want := range map[string]string{
		"Desk/Add?key=a%2F%2Fb":     "Desk/a%2F%2Fb/Add",
		"Room/?a=1&key=..&key=mine": "Room/../?a=1&key=mine",
		"Desk/a/Add?key=secret":     "Desk/a/Add?key=secret",
		"Desk/Add?key=%zz":          "Desk/Add?key=%zz",
	} {
		var seen string
		h, err := NewHandler(Config{Client: new(client.Client),
			Authenticate: func(r *http.Request) (actor.Principal, error) {
				seen = r.URL.RequestURI()
				return actor.Principal{}, errors.New("no token")
			}})
		if err != nil {
			t.Fatal(err)
		}
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", objectsPath+sent, nil))
		if seen != objectsPath+want {
			t.Errorf("Authenticate sees %s as %s, want %s", sent, seen, want)
		}
	}
}

// FuzzTarget: whatever a path calls can also be written in the usual way, and that calls the same.
func FuzzTarget(f *testing.F) {
	for _, s := range []string{"Counter/a/Get", "Counter/a%2Fb/Get", "Counter/a/b/Get", "Counter//Get",
		"Counter/Get?key=..", "%43ounter/%ff/Get", "Counter/%zz/Get", "/", "Room/a/"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		u, err := url.ParseRequestURI(objectsPath + s)
		if err != nil {
			return
		}
		r := keyInPath(&http.Request{URL: u})
		_, _ = readObject(r)
		got, bad := readTarget(r)
		if bad != nil {
			return
		}
		usual := objectsPath + url.PathEscape(got.class) + "/" + url.PathEscape(got.key) + "/" +
			url.PathEscape(got.method)
		if u, err = url.ParseRequestURI(usual); err != nil {
			t.Fatal(err)
		}
		if again, bad := readTarget(&http.Request{URL: u}); bad != nil || again != got {
			t.Errorf("%q calls %+v, and %q calls %+v, %v", s, got, usual, again, bad)
		}
	})
}
