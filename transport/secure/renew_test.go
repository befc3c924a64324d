package secure

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport/tcp"
)

const year = DefaultLifetime

// newAuthority returns a directory as `cert init` writes it, with a certificate for each role.
func newAuthority(t *testing.T, roles ...string) string {
	t.Helper()
	dir := t.TempDir()
	if err := NewAuthority(dir, "shop", 100*year); err != nil {
		t.Fatal(err)
	}
	for _, role := range roles {
		id := Identity{Principal: tcp.Principal{Role: role, Name: "n1"}}
		if err := Issue(dir, dir, id, year); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func readCertificate(dir string) []byte {
	b, _ := os.ReadFile(filepath.Join(dir, certificateFile))
	return b
}

func remove(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, path := range in(dir, names...) {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCertificateBesideTheAuthorityKeyNeverExpires(t *testing.T) {
	for name, c := range map[string]struct {
		roles  []string
		isNode bool
		want   string
		stores bool
	}{
		"a node":               {[]string{"node"}, true, "node/n1", true},
		"a command":            {[]string{"admin"}, false, "admin/n1", false},
		"a node from the CA":   {nil, true, "node/self", false},
		"a client from the CA": {nil, false, "node/self", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := newAuthority(t, c.roles...)
			open := func() (f *Files, err error) {
				if c.isNode {
					return OpenForNode(dir, year, nil)
				}
				return Open(dir, nil)
			}
			f, err := open()
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}

			for _, step := range []struct {
				after  time.Duration
				renews bool
			}{{year / 3, false}, {year / 3, true}, {time.Hour, false}, {3 * year, true}} {
				end, stored := f.Expires(), readCertificate(dir)
				time.Sleep(step.after)
				if renews := !f.Expires().Equal(end); renews != step.renews {
					t.Errorf("%s, after %v more: renewed is %v", name, step.after, renews)
				}
				if stores := !bytes.Equal(readCertificate(dir), stored); stores != (c.stores && step.renews) {
					t.Errorf("%s, after %v more: stored is %v", name, step.after, stores)
				}
			}

			time.Sleep(3 * year) // switched off
			if f, err = open(); err != nil || f.Identity().String() != "spiffe://shop/"+c.want {
				t.Errorf("%s, after its certificate has expired: %v", name, err)
			}
		})
	}
}

func TestShortCertificateIsRenewedOnlyAtHalfTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, err := OpenForNode(newAuthority(t), time.Minute, nil)
		if err != nil {
			t.Fatal(err)
		}
		end := f.Expires()
		for _, want := range []time.Time{end, end.Add(40 * time.Second)} {
			time.Sleep(20 * time.Second)
			if got := f.Expires(); !got.Equal(want) {
				t.Errorf("the certificate ends at %v, want %v", got, want)
			}
			if s := f.States()[0]; s.Expiring(time.Now()) {
				t.Errorf("doctor would say that it %s", s.Expiry(time.Now()))
			}
		}
	})
}

func TestCertificateOutlastsAnUnusableAuthorityKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := newAuthority(t, "node")
		if err := os.WriteFile(filepath.Join(dir, authorityKeyFile), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(year * 2 / 3)
		if _, err := OpenForNode(dir, year, nil); err != nil {
			t.Errorf("with months left: %v", err)
		}

		remove(t, dir, certificateFile, keyFile)
		if _, err := Open(dir, nil); err == nil || !strings.Contains(err.Error(), "ca.key: it is empty") {
			t.Errorf("without a certificate: %v", err)
		}
	})
}

func TestVanishedCertificateGivesNoMoreRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := newAuthority(t, "client")
		f, err := Open(dir, nil)
		if err != nil {
			t.Fatal(err)
		}
		remove(t, dir, certificateFile, keyFile)
		time.Sleep(lookPause)
		if id := f.Identity(); id.Role != tcp.RoleClient {
			t.Errorf("the client has become %s", id)
		}
	})
}

func TestOwnCertificateFollowsANewAuthority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := newAuthority(t)
		f, err := OpenForNode(dir, year, nil)
		if err != nil {
			t.Fatal(err)
		}
		old := f.Fingerprint()
		if err := NewAuthority(dir, "shop", 100*year); err != nil {
			t.Fatal(err)
		}
		time.Sleep(lookPause)
		if f.Fingerprint() == old || !f.Trusts(old[:]) {
			t.Error("the certificate is not from the new authority, or the old one is not trusted")
		}
	})
}
