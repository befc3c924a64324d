package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/wiring"
)

func TestPlainPortsStayOnLoopback(t *testing.T) {
	for _, c := range []struct {
		cfg     Config
		env     string
		refusal string
	}{
		{cfg: Config{}},
		{cfg: Config{Listen: "127.0.0.2:7420"}},
		{cfg: Config{Listen: "[::1]:7420"}},
		{cfg: Config{Listen: "localhost:7420", HTTP: ":7422"}},
		{cfg: Config{Listen: ":7420"}, refusal: "--listen :7420"},
		{cfg: Config{Listen: "[::]:7420"}, refusal: "--listen [::]:7420"},
		{cfg: Config{Listen: "10.0.0.1:7420"}, refusal: "--listen 10.0.0.1:7420"},
		{cfg: Config{Gossip: "0.0.0.0:7421"}, refusal: "--gossip 0.0.0.0:7421"},
		{cfg: Config{Listen: ":7420", Insecure: true}},
		{cfg: Config{Listen: ":7420"}, env: "1\r"},
		{cfg: Config{Listen: ":7420"}, env: "0", refusal: "--tls certs"},
		{cfg: Config{Listen: ":7420"}, env: "please", refusal: "want 1 or 0"},
	} {
		t.Setenv(wiring.InsecureEnv, c.env)
		c.cfg.Data = "data"
		err := c.cfg.fill()
		if err == nil {
			_, err = openSecurity(&c.cfg)
		}
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s and %s, with %q: %v", c.cfg.Listen, c.cfg.Gossip, c.env, err)
		}
	}
}

// A node that had opened its directory could no longer go back to the last release.
func TestOpenPortIsRefusedBeforeTheDataIsTouched(t *testing.T) {
	t.Setenv(wiring.InsecureEnv, "")
	data := filepath.Join(t.TempDir(), "data")
	if _, err := New(Config{Data: data, Listen: ":0"}); err == nil {
		t.Fatal("the node has started")
	}
	if _, err := os.Stat(data); err == nil {
		t.Error("the directory exists")
	}
}
