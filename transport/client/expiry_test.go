package client_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

func TestIdleClientWarnsOfItsCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, dir := t.TempDir(), t.TempDir()
		id := secure.Identity{Principal: tcp.Principal{Role: tcp.RoleClient, Name: "one"}}
		if err := secure.NewAuthority(ca, "shop", 24*time.Hour); err != nil {
			t.Fatal(err)
		}
		if err := secure.Issue(ca, dir, id, time.Minute); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		c, err := client.New(&client.Options{TLS: dir, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		c.Close()
		if s := log.String(); !strings.Contains(s, "about to expire") ||
			!strings.Contains(s, "has expired") {
			t.Errorf("the log is %q", s)
		}
	})
}
