package httpport

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/transport/web/origin"
)

func TestWorkersReachOnlyTheProbes(t *testing.T) {
	pages, err := origin.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	ok := func(context.Context) (string, error) { return "ok", nil }
	answer := func(context.Context, []byte) ([]byte, error) { return []byte("{}"), nil }
	for _, token := range []string{"", "0123456789abcdef"} {
		c := Config{Token: func() string { return token }, Origins: pages, Healthy: ok, Ready: ok,
			Logger: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
			Operations: map[string]Operation{"status": {Answer: answer}}}
		for path, want := range map[string]int{"/healthz": 200, "/readyz": 200, "/metrics": 403,
			"/ui/": 403, "/v1/admin/status": 403} {
			r := httptest.NewRequest("GET", "http://localhost"+path, nil)
			r.RemoteAddr = "127.0.0.1:1"
			r.Header.Set("Authorization", "Bearer "+token)
			operator, worker := httptest.NewRecorder(), httptest.NewRecorder()
			c.Handler().ServeHTTP(operator, r)
			origin.MarkWorker(r.Header)
			c.Handler().ServeHTTP(worker, r)
			if operator.Code != 200 || worker.Code != want {
				t.Errorf("%s with token %q: an operator gets %d and a Worker %d, want 200 and %d",
					path, token, operator.Code, worker.Code, want)
			}
		}
	}
}
