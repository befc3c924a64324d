package secure_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/secure"
)

// TestIdleHolderWarns: nothing uses the certificate, and yet the log has each trouble at once, and
// again after an hour.
func TestIdleHolderWarns(t *testing.T) {
	slowtest.Only(t)
	holders(t, func(t *testing.T, open func(string) (holder, *log)) {
		root := mint(t, nil, "root", valid(-day, 100*day))
		dir := filesOf(root, mint(t, root, nodeURI, valid(-35*time.Minute, 15*time.Minute))).
			into(t, t.TempDir())
		h, logged := open(dir)
		go h.Watch(t.Context())
		after := func(d time.Duration, soon, expired, failed int) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if s := logged.String(); strings.Count(s, "about to expire") != soon ||
				strings.Count(s, "has expired") != expired ||
				strings.Count(s, "cannot be used") != failed {
				t.Fatalf("want %d, %d and %d warnings:\n%s", soon, expired, failed, s)
			}
		}
		after(4*time.Minute, 0, 0, 0)
		after(2*time.Minute, 1, 0, 0)
		files{"tls.crt": mint(t, root, nodeURI).crt}.into(t, dir)
		after(time.Second, 1, 0, 0) // the key may follow
		after(time.Second, 1, 0, 1)
		after(10*time.Minute, 1, 1, 1)
		after(time.Hour, 1, 2, 2)
		filesOf(root, mint(t, root, nodeURI)).into(t, dir)
		after(time.Minute, 1, 2, 2)
		if !strings.Contains(logged.String(), "new certificates are in use") {
			t.Errorf("the renewal went unnoticed:\n%s", logged)
		}
	})
}

func TestTokenFollowsItsFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const first, second = "the first token, a long one", "the second token, longer still"
		dir := files{"token": []byte("\ufeff" + first + "\r\n")}.into(t, t.TempDir())
		token, err := secure.OpenToken(filepath.Join(dir, "token"), nil)
		check(t, err)
		go token.Watch(t.Context())
		after := func(d time.Duration, secret, failed string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if got := token.States()[0].Failed; token.Secret() != secret ||
				!strings.Contains(got, failed) || (got == "") != (failed == "") {
				t.Errorf("%q is in use, and %q; want %q and %q", token.Secret(), got, secret, failed)
			}
		}
		after(0, first, "")
		for text, failed := range map[string]string{"": "is empty", "\n": "is empty",
			second[:5]: "cut off", first[:20]: "cut off", second + "\x00\x00": "control",
			first + "\n" + second: "several lines"} {
			files{"token": []byte(text)}.into(t, dir)
			after(time.Minute, first, failed)
		}
		check(t, os.Remove(filepath.Join(dir, "token")))
		after(time.Minute, first, "no such file")
		files{"token": []byte(second[:20])}.into(t, dir) // a slow writer
		after(time.Second, first, "")
		files{"token": utf16([]byte(second + "\r\n"))}.into(t, dir)
		after(time.Second, first, "")
		after(time.Second, second, "")
	})
}
