package drain

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitEndsStreamsAndIgnoresNewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := New()
		h := d.Track(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			length, _ := time.ParseDuration(r.URL.RawQuery)
			select {
			case <-r.Context().Done():
			case <-time.After(length):
			}
		}))
		begin := func(length, accept string) {
			r := httptest.NewRequestWithContext(t.Context(), "GET", "/?"+length, nil)
			r.Header.Set("Accept", accept)
			go h.ServeHTTP(nil, r)
		}

		begin("1h", "text/event-stream")
		begin("5s", "*/*")
		synctest.Wait()
		time.AfterFunc(time.Second, func() { begin("1h", "*/*") })
		began := time.Now()
		d.Wait(t.Context())
		if took := time.Since(began); took.Round(time.Second) != 5*time.Second {
			t.Errorf("it has waited for %v", took)
		}
	})
}
