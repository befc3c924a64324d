package secure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport/tcp"
)

func TestNodeRenewsItsOwnCertificateEvenAfterItHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const year = 365 * 24 * time.Hour
		dir, id := t.TempDir(), Identity{"shop", tcp.Principal{Role: tcp.RoleNode, Name: "n1"}}
		if err := NewAuthority(dir, id.Cluster, 100*year); err != nil {
			t.Fatal(err)
		}
		if err := Issue(dir, dir, id, year); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			after time.Duration
			want  bool
		}{{year / 3, false}, {year / 3, true}, {0, false}, {3 * year, true}} {
			time.Sleep(step.after)
			if got, err := Renew(dir, year); got != step.want || err != nil {
				t.Fatalf("after %v more: got %v, %v", step.after, got, err)
			}
			if f, err := Open(dir, nil); err != nil || f.Identity() != id {
				t.Fatalf("after %v more: %v", step.after, err)
			}
		}
		if err := os.Remove(filepath.Join(dir, authorityKeyFile)); err != nil {
			t.Fatal(err)
		}
		if _, err := Renew(dir, year); err == nil || !strings.Contains(err.Error(), "ca.key") {
			t.Errorf("without the authority's key: %v", err)
		}
	})
}
