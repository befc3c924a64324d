package secure_test

import (
	"context"
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport/secure"
)

const day = 24 * time.Hour

// holders opens a directory in each way, in virtual time.
func holders(t *testing.T, test func(t *testing.T, open func(dir string) (holder, *log))) {
	for _, kind := range []string{secure.KindOwn, secure.KindWeb} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, func(dir string) (h holder, logged *log) {
					logged = &log{}
					logger := slog.New(slog.NewTextHandler(logged, nil))
					var err error
					if kind == secure.KindOwn {
						h, err = secure.Open(dir, logger)
					} else {
						h, err = secure.OpenSite(kind, dir, logger)
					}
					check(t, err)
					return h, logged
				})
			})
		})
	}
}

type holder interface {
	States() []secure.State
	Watch(context.Context)
}

// TestBadRenewalIsALastingState: the good certificate stays in use, and the state says why until
// the files are right.
func TestBadRenewalIsALastingState(t *testing.T) {
	holders(t, func(t *testing.T, open func(string) (holder, *log)) {
		root := mint(t, nil, "root", valid(-day, 100*day))
		good := mint(t, root, nodeURI)
		dir := filesOf(root, good).into(t, t.TempDir())
		h, _ := open(dir)
		expect := func(in *made, failed string) {
			t.Helper()
			for range 3 {
				time.Sleep(time.Second)
				s := h.States()[0]
				if !s.NotAfter.Equal(in.NotAfter) || !strings.Contains(s.Failed, failed) ||
					(failed == "") != (s.Failed == "") {
					t.Errorf("%+v; want %v and %q", s, in.NotAfter, failed)
					return
				}
			}
		}
		files{"tls.crt": mint(t, root, nodeURI).crt}.into(t, dir)
		expect(good, "does not match")
		check(t, os.Remove(filepath.Join(dir, "tls.key")))
		expect(good, "no such file")
		filesOf(root, good).into(t, dir)
		expect(good, "")
		filesOf(root, mint(t, root, nodeURI, valid(-2*time.Hour, -time.Hour))).into(t, dir)
		expect(good, "expired on")
		early := mint(t, root, nodeURI, valid(time.Hour, 2*day))
		filesOf(root, early).into(t, dir)
		expect(good, "valid only from")
		time.Sleep(time.Hour)
		expect(early, "")
	})
}

// TestServersKeepTheirIdentity: the certificate of another role or cluster is no renewal.
func TestServersKeepTheirIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := mint(t, nil, "root")
		for _, c := range []struct {
			from, to string
			taken    bool
		}{
			{"shop/node/a", "shop/node/b", true},
			{"shop/node/a", "shop/client/a", false},
			{"shop/node/a", "bank/node/a", false},
			{"shop/gateway/a", "shop/client/a", false},
			{"shop/reader/a", "shop/admin/a", true},
		} {
			dir := filesOf(root, mint(t, root, "spiffe://"+c.from)).into(t, t.TempDir())
			f := open(t, dir)
			filesOf(root, mint(t, root, "spiffe://"+c.to)).into(t, dir)
			time.Sleep(time.Second)
			if s := f.States()[0]; (f.Identity().String() == "spiffe://"+c.to) != c.taken ||
				(s.Failed == "") != c.taken {
				t.Errorf("%+v: %v, %+v", c, f.Identity(), s)
			}
		}
	})
}

// TestStatesOfAChain: the end of an intermediate shows, though the certificate ends before it.
func TestStatesOfAChain(t *testing.T) {
	root := mint(t, nil, "root", valid(-day, 1000*day))
	between := mint(t, root, "between", valid(-300*day, 5*day))
	own := mint(t, between, nodeURI)
	s := open(t, filesOf(root, own, between).into(t, t.TempDir())).States()
	for i, c := range []*x509.Certificate{own.Certificate, between.Certificate} {
		if !s[i].NotAfter.Equal(c.NotAfter) || s[i].Expiring(time.Now()) != c.IsCA ||
			filepath.Base(s[i].Path) != "tls.crt" {
			t.Errorf("%+v", s[i])
		}
	}
}
