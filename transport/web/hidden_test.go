package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
)

// newGuardedPort has an internal method Desk.Fill, an internal class Porch, and a hidden class
// Small. Its own pages pass every socket on to Porch.
func newGuardedPort(t *testing.T) *httptest.Server {
	t.Helper()
	all := []actor.Class{actor.Define("Desk", newDesk, actor.Internal("Fill")),
		actor.Define("Porch", newPorch, actor.Internal()), actor.Define("Small", newDesk)}
	c := nodetest.Start(t, 1, all...).Client()
	h, err := NewHandler(Config{Client: c, Classes: all, Hidden: []string{"Small"}, Open: true,
		Pages: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			Connect(w, r, c.Object("Porch", "a"))
		})})
	if err != nil {
		t.Fatal(err)
	}
	port := httptest.NewServer(h)
	t.Cleanup(port.Close)
	return port
}

var asSocket = []string{"Connection: Upgrade", "Upgrade: websocket", "X-Name: ann",
	"Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="}

func TestInternalLooksLikeUnknown(t *testing.T) {
	url := newGuardedPort(t).URL
	for _, c := range []struct{ path, internal, unknown string }{
		{"Desk/a/Fill", "Fill", "Nothing"},
		{"Small/a/Rest", "Small", "Nobody"},
		{"%53mall/Rest?key=a", "Small", "Nobody"},
		{"Porch/a/Rest", "Porch", "Nobody"},
	} {
		got := send(t, "POST", url+objectsPath+c.path, "")
		other := strings.NewReplacer(c.internal, c.unknown, "%53mall", c.unknown)
		want := send(t, "POST", url+objectsPath+other.Replace(c.path), "")
		if got.status != 404 || other.Replace(got.body) != want.body {
			t.Errorf("%s: %d %s, want %s", c.path, got.status, got.body, want.body)
		}
	}
	want := send(t, "GET", url+objectsPath+"Nobody/a/", "", asSocket...)
	for _, path := range []string{objectsPath + "Porch/a/", objectsPath + "Porch/?key=a", "/own"} {
		got := send(t, "GET", url+path, "", asSocket...)
		if got.status != 404 || strings.ReplaceAll(got.body, "Porch", "Nobody") != want.body {
			t.Errorf("a socket at %s: %d %s, want %s", path, got.status, got.body, want.body)
		}
	}
}

func TestAnswersListNothingInternal(t *testing.T) {
	url := newGuardedPort(t).URL
	for _, a := range []answer{
		send(t, "POST", url+objectsPath+"Nobody/a/Rest", ""),
		send(t, "POST", url+objectsPath+"Desk/a/Nothing", ""),
		send(t, "POST", url+objectsPath+"Desk/a/Relay", `"Nothing"`),
		send(t, "GET", url+objectsPath+"Nobody/a/", "", asSocket...),
		send(t, "GET", url+objectsPath+"Desk/a/", "", asSocket...),
		send(t, "GET", url+"/v1/openapi.json", ""),
	} {
		names := []string{"Fill", "Porch", "Small"}
		if a.status != 200 {
			names = append(names, "Add") // Authorize has not seen these calls
		}
		for _, name := range names {
			if strings.Contains(a.body, name) {
				t.Errorf("%s stands in %.300s", name, a.body)
			}
		}
	}
	if a := send(t, "GET", url+"/v1/openapi.json?class=Porch", ""); a.status != 404 {
		t.Errorf("the description of an internal class has status %d", a.status)
	}
}
