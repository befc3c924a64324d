package web

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

func TestRefusalSaysWhenToComeAgain(t *testing.T) {
	for after, want := range map[time.Duration]string{0: "1", time.Second: "1",
		2001 * time.Millisecond: "3"} {
		w, e := httptest.NewRecorder(), refusal(actor.CodeOverloaded, "busy")
		e.RetryAfter = after
		writeError(w, e)
		if w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") != want {
			t.Errorf("after %v: %d %v", after, w.Code, w.Header())
		}
	}
}
