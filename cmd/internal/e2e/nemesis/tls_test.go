//go:build linux && slow

package nemesis

import (
	"flag"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

var encrypted = flag.Bool("nemesis.tls", false, "nodes and callers encrypt all connections")

// tlsEnv sets the default of --tls for nodes and commands. Callers in this package read it, too.
const tlsEnv = "RINGFENCE_TLS"

// issueAll makes one certificate for everybody.
func issueAll(tmp string) error {
	ca := filepath.Join(tmp, "tls")
	if err := secure.NewAuthority(ca, "nemesis", 24*time.Hour); err != nil {
		return err
	}
	all := filepath.Join(ca, "all")
	id := secure.Identity{Principal: tcp.Principal{Role: tcp.RoleNode, Name: "all"}}
	if err := secure.Issue(ca, all, id, 24*time.Hour); err != nil {
		return err
	}
	return os.Setenv(tlsEnv, all)
}

func options() *client.Options { return &client.Options{TLS: os.Getenv(tlsEnv)} }

// security is what a connection without the client library needs; nil without -nemesis.tls.
func security() (tcp.Security, error) {
	dir := os.Getenv(tlsEnv)
	if dir == "" {
		return nil, nil
	}
	f, err := secure.Open(dir, slog.Default())
	if err != nil {
		return nil, err
	}
	return f, nil
}
