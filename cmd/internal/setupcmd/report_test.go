package setupcmd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The manual has users give --http after --, for a Prometheus on another host.
func TestSetupUsesTheGivenHTTPAddress(t *testing.T) {
	ready := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	plain, encrypted := httptest.NewServer(ready), httptest.NewTLSServer(ready)
	defer plain.Close()
	defer encrypted.Close()

	for _, c := range []struct {
		isStandby bool
		server    *httptest.Server
		more      []string
	}{
		{false, plain, nil},
		{true, plain, nil},
		{false, encrypted, []string{"--http-tls", "/certs"}},
		{true, plain, []string{"--http-tls", "/certs"}}, // that is for the node, later
	} {
		addr := c.server.Listener.Addr().String()
		var s setup
		s.Listen = "127.0.0.1:1"
		s.Standby = c.isStandby
		s.NodeArgs = append([]string{"--http", addr}, c.more...)

		line := strings.Join(s.formatService(s.layout), " ")
		if strings.Count(line, "--http ") != 1 || !strings.Contains(line, "--http "+addr) {
			t.Errorf("the unit runs %s", line)
		} else if err := s.askReady(t.Context()); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}
