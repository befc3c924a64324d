package clustertest

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestProbe(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			http.Error(w, "no ring yet", http.StatusServiceUnavailable)
		}
	}))
	defer s.Close()
	cmdtest.Run(t, "probe", s.URL+"/healthz").Want(t, 0)
	cmdtest.Run(t, "probe", s.URL+"/readyz").Want(t, shell.ExitError,
		"503 Service Unavailable: no ring yet")
	cmdtest.Run(t, "probe", "http://a b").Want(t, shell.ExitUsage)
}
