//go:build slow

package workers_test

import "testing"

func TestWranglerShowsTheToken(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, t.TempDir(), 1)
		token := c.createToken("ci", "--role", "deployer", "--worker", "shop")
		w := c.openWrangler(t, major, token)
		w.does("whoami").says(`deployer/ci \(for shop\)`, `Ringfence at localhost.* 0{32}`)
		c.does("token", "revoke", "ci")
		w.refuses("whoami").says("revoked")
	})
}
