package node

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/transport/secure"
)

// TestUnencryptedTrafficWarns: a node warns if other machines reach it and it has no certificate.
func TestUnencryptedTrafficWarns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		addr   string
		secure *secure.Files
		warns  bool
	}{
		{"127.0.0.1:7420", nil, false},
		{"[::1]:7420", nil, false},
		{"localhost:7420", nil, false},
		{"10.0.0.1:7420", nil, true},
		{"node-1.example.com:7420", nil, true},
		{"10.0.0.1:7420", &secure.Files{}, false},
	} {
		var log bytes.Buffer
		s := &security{files: c.secure, log: slog.New(slog.NewTextHandler(&log, nil))}
		s.warnUnencrypted(c.addr)
		if got := strings.Contains(log.String(), "--tls"); got != c.warns {
			t.Errorf("%s, %v: it warns: %v", c.addr, c.secure != nil, got)
		}
	}
}
