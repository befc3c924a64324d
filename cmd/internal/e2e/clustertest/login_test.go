package clustertest

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// laptop is a user with a home directory of its own.
type laptop struct {
	t    *testing.T
	home string
}

// run runs a command line in a directory below the home. Words with = come first, and are
// variables. It fails unless the command ends with the code, and prints the texts.
func (l laptop) run(dir, input, line string, code int, texts ...string) (stdout, stderr string) {
	l.t.Helper()
	words, env := strings.Fields(line), []string{"HOME=" + l.home, "XDG_CONFIG_HOME="}
	for ; strings.Contains(words[0], "="); words = words[1:] {
		env = append(env, words[0])
	}
	c := cmdtest.Command(l.t.Context(), words...)
	var out, errs strings.Builder
	c.Dir, c.Env = filepath.Join(l.home, dir), append(c.Env, env...)
	c.Stdin, c.Stdout, c.Stderr = strings.NewReader(input), &out, &errs
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		l.t.Fatal(err)
	}
	_ = c.Run() // the code is checked
	for _, text := range append(texts, "") {
		if c.ProcessState.ExitCode() != code ||
			!strings.Contains(errs.String()+out.String(), text) {
			l.t.Fatalf("%s: want code %d and %q, got %v:\n%s%s", line, code, text, c.ProcessState,
				&errs, &out)
		}
	}
	return out.String(), errs.String()
}

// startSigningNode returns a node that can issue certificates, and the flags of root on its
// machine.
func startSigningNode(t *testing.T, flags ...string) (*cmdtest.Node, string) {
	certs := newCertificates(t, "shop")
	dir := certs.issue("node", "n1", "--out", certs.ca)
	n := cmdtest.StartNodes(t, 1, append(flags, "--tls", dir, "--shards", "4", "--log-level",
		"info")...)
	return n[0], " --server " + n[0].Listen + " --tls " + dir
}

func TestLoginBindsAContextToItsDirectory(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	node, root := startSigningNode(t)
	l := laptop{t, t.TempDir()}
	ann, advice := l.run("", "", "token create ann --role admin"+root, 0, "expires on", "--address")
	viewer, _ := l.run("", "", "token create viewer --role reader --expires 2d"+root, 0)
	if len(strings.Fields(ann)) != 1 || strings.Contains(advice, strings.TrimSpace(ann)) {
		t.Fatalf("standard output has %q, and standard error %q", ann, advice)
	}
	l.run("shop", "", "login "+ann[:60], shell.ExitUsage, "copy all of it")
	l.run("shop", "", "login "+ann, 0, "as admin/ann", "--context 127.0.0.1")
	l.run("wiki", viewer, "login", 0, "--context viewer@127.0.0.1")
	saved, _ := filepath.Glob(filepath.Join(l.home, ".config/ringfence/contexts*"))
	more, _ := filepath.Glob(filepath.Join(l.home, "Library/*/ringfence/contexts*"))
	if info, err := os.Stat(strings.Join(append(saved, more...), "")); err != nil ||
		info.Mode() != 0o600 {
		t.Errorf("the contexts are in %v: %v, %v", saved, info, err)
	}

	const call = "call Counter/a Increment 1"
	l.run("shop/src", "", call, 0, "Using the context 127.0.0.1: "+node.Listen+", as admin/ann")
	if _, said := l.run("shop", "", "status", 0); strings.Contains(said, "Using") {
		t.Errorf("a command that changes nothing says %q", said)
	}
	l.run("wiki", "", call, shell.ExitError, "the token reader/viewer may not", "viewer expires on")
	// Flags come first, then variables, then the context.
	l.run("wiki", "", "RINGFENCE_LOGIN="+ann+" "+call, 0, "Using RINGFENCE_LOGIN")
	l.run("", "", "RINGFENCE_LOGIN="+viewer+" "+call+" --context 127.0.0.1", 0, "as admin/ann")
	l.run("", "", "RINGFENCE_LOGIN="+viewer+" "+call+root, 0)
	l.run("shop", "", call+" --server "+node.Listen, shell.ExitError, "only encrypted")
	l.run("shop", "", "RINGFENCE_SERVER="+node.Listen+" "+call, shell.ExitError, "only encrypted")
	l.run("shop", "", "RINGFENCE_LOGIN= "+call, shell.ExitUsage, "RINGFENCE_LOGIN is empty")
	l.run("shop", "", call+" --as bob", shell.ExitError, "may not act for users")
	l.run("shop", "", "leave", shell.ExitUsage, "which node")
	l.run("", "", call+" --context prod", shell.ExitUsage, "127.0.0.1 or viewer@127.0.0.1")
	l.run("blog", "", "login --context 127.0.0.1", 0, "as admin/ann")
	l.run("blog", "", "delete Counter/a --yes", 0)

	l.run("shop", "", "token create bob --role admin --expires never", 0, "never expires")
	l.run("", "", "token revoke "+ann+root, 0, "Revoked the token ann", "has created", "bob")
	l.run("shop", "", "status", shell.ExitError, "the token ann was revoked", "as root on a server")
	again, _ := l.run("", "", "token create ann --role admin"+root, 0)
	l.run("shop", again, "login", 0, "--context 127.0.0.1")
	list, _ := l.run("blog", "", "token list", 0, "revoked", "viewer", "node/n1")
	l.run("blog", "", "logout", 0, "token revoke ann")
	l.run("shop", "", "logout", shell.ExitError, "pass --context with viewer@127.0.0.1")

	log := node.Err.String()
	for _, text := range []string{`action=delete by=admin/ann`, `subject=Counter/a`,
		`action="token create" by=admin/ann`, `action="token revoke" by=node/n1`} {
		if !strings.Contains(log, text) {
			t.Errorf("the log lacks %s:\n%s", text, log)
		}
	}
	if strings.Contains(log+list, "rf1_") || strings.Contains(log+list, "PRIVATE") {
		t.Errorf("a token or key is shown:\n%s%s", log, list)
	}
}

func TestTokenNeedsTheKeyOfTheCA(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	certs, l := newCertificates(t, "shop"), laptop{t, t.TempDir()}
	dir := certs.issue("node", "n1")
	n := cmdtest.StartNodes(t, 1, "--tls", dir, "--shards", "4")[0]
	root := " --server " + n.Listen + " --tls " + dir
	create := "token create ann --role admin" + root
	l.run("", "", create, shell.ExitError, "copy ca.crt and ca.key")
	if err := os.Link(filepath.Join(certs.ca, "ca.key"), filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	token, _ := l.run("", "", create, 0)
	l.run("", token, "login", 0)
	for _, line := range commandsOf(t, "docs/tokens.md", "ringfence") {
		l.run("", "", strings.Join(shellWords(t, line), " "), 0)
	}
}

func TestConcurrentLoginsAreAllKept(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	_, root := startSigningNode(t)
	l := laptop{t, t.TempDir()}
	token, _ := l.run("", "", "token create ann --role admin"+root, 0)
	names := strings.Fields("one two three four five six")
	var wg sync.WaitGroup
	for _, name := range names {
		wg.Go(func() { l.run(name, token, "login --context "+name, 0) })
	}
	wg.Wait()
	l.run("", "", "logout", shell.ExitError, names...)
}
