//go:build slow

package setupcmd_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheRelaysPasswordIsOnlyInItsFile(t *testing.T) {
	relay, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer relay.Close()
	flags := []string{"--", "--email-domains", "a.test", "--lmtp", "127.0.0.1:0", "--email-relay",
		"smtp://ann@" + relay.Addr().String()}
	a, b := newServer(t), newServer(t)
	fails(t, a.setup(append([]string{"localhost"}, flags...)...), "needs a password")

	file := filepath.Join(t.TempDir(), "password")
	check(t, os.WriteFile(file, []byte("old sesame\n"), 0o600))
	withFile := append(flags, "--email-password-file", file)
	shown := a.found(withFile...).Stdout
	says(t, a.read("email.password"), "old sesame")
	isUnchanged := a.keepFiles()
	a.found(withFile...)
	a.found(flags...)
	a.found()
	isUnchanged()

	t.Setenv("RINGFENCE_EMAIL_PASSWORD", "new sesame")
	a.found()
	t.Setenv("RINGFENCE_EMAIL_PASSWORD", "")
	a.start()
	shown += succeeds(t, b.setup("--join", a.createNodeToken("b"))).Stdout

	for _, s := range []*server{a, b} {
		unit := s.read("ringfence.service")
		says(t, unit, flags...)
		says(t, unit, "--email-password-file "+s.path("email.password"))
		says(t, s.read("email.password"), "new sesame")
		shown += unit + s.read("setup.json") + s.read("node.env")
	}
	if strings.Contains(shown+a.node.String(), "sesame") {
		t.Errorf("the password is shown:\n%s%s", shown, a.node)
	}
}
