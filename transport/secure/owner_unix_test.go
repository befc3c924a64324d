//go:build unix

package secure_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/transport/tcp"
)

// TestRenewalKeepsOwnerAndMode: a service can still read its files after root has renewed them.
func TestRenewalKeepsOwnerAndMode(t *testing.T) {
	ca := authority(t, "shop")
	dir := issue(t, ca, tcp.RoleNode, time.Hour)
	user, group := os.Getuid(), os.Getgid()
	if user == 0 {
		user, group = 65532, 65533
	}
	names := []string{"ca.crt", "tls.crt", "tls.key"}
	for _, name := range names {
		if err := os.Chown(filepath.Join(dir, name), user, group); err != nil {
			t.Skipf("this root cannot give a file to another user: %v", err)
		}
		check(t, os.Chmod(filepath.Join(dir, name), 0o640))
	}
	renew(t, ca, dir, tcp.RoleNode, time.Hour)
	for _, name := range names {
		i, err := os.Stat(filepath.Join(dir, name))
		check(t, err)
		if s := i.Sys().(*syscall.Stat_t); int(s.Uid) != user || int(s.Gid) != group ||
			i.Mode() != 0o640 {
			t.Errorf("%s belongs to %d:%d, with mode %v", name, s.Uid, s.Gid, i.Mode())
		}
	}
}
