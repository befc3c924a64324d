package origin

import (
	"net/http/httptest"
	"testing"
)

func TestWorkerIsNeverLocal(t *testing.T) {
	for from, want := range map[string]string{"127.0.0.1:1": "192.0.0.8:1",
		"[::1]:1": "192.0.0.8:1", "[::ffff:127.0.0.2]:1": "192.0.0.8:1",
		"10.0.0.1:1": "10.0.0.1:1"} {
		r := httptest.NewRequest("GET", "http://localhost/", nil)
		r.RemoteAddr = from
		if HideLoopback(r) != r {
			t.Errorf("%s is hidden without the mark", from)
		}
		MarkWorker(r.Header)
		if new(Rules).FromHere(r) {
			t.Errorf("a Worker at %s counts as local", from)
		}
		if got := HideLoopback(r).RemoteAddr; got != want {
			t.Errorf("a Worker at %s appears as %s, want %s", from, got, want)
		}
	}
}
