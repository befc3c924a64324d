//go:build slow

package setupcmd_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/bucket/s3test"
	"github.com/ringfence/ringfence/transport/secure"
)

func TestSetupFoundsAClusterWithTheMarkAndAToken(t *testing.T) {
	t.Setenv("SUDO_USER", "ann")
	s := newServer(t)
	out := succeeds(t, s.setup("LocalHost.", "--timing", "slow")).Stdout
	_, gossip, _ := net.SplitHostPort(s.Gossip)
	says(t, out, "Setup writes", s.path("ringfence.service"), "firewall", gossip, "24 shards",
		"rotate the CA", " "+strings.Join(s.readArgs(), " ")+"\n", "--tls "+s.path("tls"))
	says(t, s.read("ringfence.service"), " --workers", "--http "+s.HTTP)
	says(t, s.read("server.json"), s.Listen, s.path("tls"))
	for _, name := range []string{"tls/ca.key", "tls/tls.key", "token", "backup.key", "node.env",
		"setup.json", "server.json"} {
		if info, err := os.Stat(s.path(name)); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	text := loginLine.FindStringSubmatch(out)[1]
	if strings.Contains(s.read("setup.json"), text) {
		t.Error("the token stays on the server")
	}

	// A certificate that expired while the server was off.
	var id secure.Identity
	id.Role, id.Name = "node", "first"
	check(t, secure.Issue(s.path("tls"), s.path("tls"), id, -time.Minute))
	s.start()
	if status := s.readStatus(); !status.Setup || status.Shards != 24 {
		t.Errorf("got the status %+v", status)
	}
	says(t, s.run("status").Stdout, "founded by setup")

	token, err := secure.ParseAccessToken(text)
	check(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	nc, err := net.Dial("tcp", token.Addr)
	check(t, err)
	if e, err := secure.Enrol(t.Context(), nc, token, key, false); err != nil || e.Role != "admin" ||
		e.Name != "ann" || !strings.HasPrefix(token.Addr, "localhost:") {
		t.Errorf("the token for %s buys %+v, %v", token.Addr, e, err)
	}

	// The node has the ports now.
	unchanged := s.keepFiles()
	out = succeeds(t, cmdtest.Run(t, "setup", "localhost", "--dir", s.dir)).Stdout
	says(t, out, "nothing changes", "token create")
	fails(t, s.setup("other.localhost"), "is set up as localhost", "--rename")
	unchanged()

	// The server loses its disk.
	s.node.Terminate(t)
	check(t, os.RemoveAll(s.path("node")))
	fails(t, cmdtest.Run(t, s.readArgs()...), "must not found a second cluster", "setup --join")
	fails(t, s.setup("localhost"), "this server had a cluster", "setup --join")
	unchanged()
}

func TestRepetitionChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), filepath.Join(t.TempDir(), "backup")
	s.found("--", "--zone", "a")
	ca, key := s.read("tls/ca.crt"), s.read("backup.key")
	o := succeeds(t, cmdtest.Run(t, "setup", "localhost", "--dir", s.dir, "--backup", backup))
	says(t, o.Stdout, "Copy "+s.path("backup.key"))
	says(t, s.read("ringfence.service"), "--backup "+backup, "--backup-key-file ", "--zone a",
		"--listen "+s.Listen)
	if ca != s.read("tls/ca.crt") || key != s.read("backup.key") || loginLine.MatchString(o.Stdout) {
		t.Error("it has made new keys")
	}

	file := filepath.Join(backup, "file")
	check(t, os.WriteFile(file, nil, 0o600))
	fails(t, s.setup("localhost", "--backup", file), file)
	o = succeeds(t, s.setup("localhost", "--shards", "4"))
	if strings.Contains(o.Stderr, "--shards") {
		t.Errorf("it warns of the number that the cluster has: %s", o.Stderr)
	}
	says(t, s.read("ringfence.service"), "--backup "+backup+" ")

	edited := s.read("ringfence.service") + "# mine\n"
	check(t, os.WriteFile(s.path("ringfence.service"), []byte(edited), 0o644))
	unchanged := s.keepFiles()
	succeeds(t, s.setup("localhost"))
	fails(t, s.setup("localhost", "--"), "has been edited")
	unchanged()
	check(t, os.Remove(s.path("ringfence.service")))
	succeeds(t, s.setup("localhost", "--"))
	if strings.Contains(s.read("ringfence.service"), "--zone") {
		t.Error("-- keeps the node's flags")
	}
}

func TestPermissionsCanBeTakenBack(t *testing.T) {
	t.Parallel()
	a, b, key := newServer(t), newServer(t), filepath.Join(t.TempDir(), "key")
	check(t, os.WriteFile(key, []byte("the key of the models\n"), 0o600))
	a.found("--", "--fetch-allow", "10.0.5.0/24", "--trusted-proxies", "127.0.0.0/8", "--ai-server",
		"http://127.0.0.1:1/v1", "--ai-model", "a=b", "--ai-model", "c=d", "--ai-key-file", key,
		"--cluster-name", "shop", "--proxy-headers", "none")
	a.start()
	succeeds(t, b.setup("--join", a.createNodeToken("b")))
	says(t, b.read("ringfence.service"), "--trusted-proxies 127", "--ai-model a=b,c=d",
		"--ai-key-file "+b.path("ai.key"), "--cluster-name shop", "--proxy-headers none")
	says(t, b.read("ai.key"), "the key of the models")

	for _, s := range []*server{a, b} {
		if unit := s.read("ringfence.service"); strings.Contains(unit, "public") {
			t.Errorf("the range is added to the default:\n%s", unit)
		}
		o := succeeds(t, s.setup("localhost", "--", "--fetch-allow", "none"))
		says(t, o.Stderr, "are dropped", "--trusted-proxies")
		if args := strings.Join(s.readArgs(), " "); strings.Contains(args, "trusted") ||
			strings.Count(args, "--fetch-allow") != 1 || !strings.HasSuffix(args, "allow none") {
			t.Errorf("got %s", args)
		}
		says(t, succeeds(t, s.setup("localhost", "--")).Stderr, "whole internet", "--fetch-allow none")
	}
}

func TestTheLineOfAnOlderServerSaysHowToKeepTheInternet(t *testing.T) {
	t.Parallel()
	a, b := newServer(t), newServer(t)
	flags := []string{"--", "--fetch-allow", "10.0.5.7:5432"}
	if said := a.found(flags...).Stderr; strings.Contains(said, "dropped") {
		t.Errorf("a new server has nothing to lose:\n%s", said)
	}
	a.start()
	join := []string{"--join", a.createNodeToken("b")}
	succeeds(t, b.setup(append(join, flags...)...))

	for s, line := range map[*server][]string{a: {"localhost"}, b: join} {
		of040 := strings.NewReplacer(`"format": 1,`, "",
			`"fetch-allow": "10.0.5.7:5432",`, "", `"workers":`, `"fetch-allow": "public", "workers":`).
			Replace(s.read("setup.json"))
		check(t, os.WriteFile(s.path("setup.json"), []byte(of040), 0o600))

		said := succeeds(t, s.setup(append(line, flags...)...)).Stderr
		says(t, said, "dropped: public (of --fetch-allow)")

		_, advice, _ := strings.Cut(said, "repeat the command with `")
		advice, _, _ = strings.Cut(advice, "`")
		said = succeeds(t, s.setup(append(line, strings.Fields(advice)...)...)).Stderr
		says(t, s.read("ringfence.service"), "--fetch-allow public,10.0.5.7:5432")
		if strings.Contains(said, "dropped") {
			t.Errorf("the advice drops something:\n%s", said)
		}
	}
}

func TestSetupStopsNoNodeForFlagsThatItRefuses(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.found()
	unchanged := s.keepFiles()
	for _, args := range []string{"--fetch-allow none,public", "--trusted-proxies 0.0.0.0/0",
		"--zone=a/b", "--backup-keep 1h", "--web-tls /nowhere", "--data /nowhere",
		"--cluster-name=a/b"} {
		fails(t, s.setup(append([]string{"localhost", "--"}, strings.Fields(args)...)...),
			"the node would not start")
	}
	_, port, _ := net.SplitHostPort(s.Web)
	fails(t, s.setup("localhost", "--web", "192.0.2.1:"+port), "pass --web")
	unchanged()
}

func TestSetupRefreshesOnlyWhatNobodyHasEdited(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), filepath.Join(t.TempDir(), "backup")
	s.found("--backup", backup)
	header, body, _ := strings.Cut(s.read("ringfence.service"), "\n")
	body += "# of another release\n"
	check(t, os.WriteFile(s.path("ringfence.service"),
		fmt.Appendf(nil, "%s%.4x\n%s", header[:len(header)-8], sha256.Sum256([]byte(body)), body), 0o644))
	check(t, os.WriteFile(s.path("node.env"), []byte("GOGC=50\n"), 0o600))

	succeeds(t, s.setup("localhost", "--backup", "off"))
	if unit := s.read("ringfence.service"); strings.Contains(unit, "another release") ||
		!strings.Contains(unit, "--backup=none") || strings.Contains(unit, "--backup-key-file") ||
		s.read("node.env") != "GOGC=50\n" {
		t.Errorf("got %q and\n%s", s.read("node.env"), unit)
	}

	check(t, os.WriteFile(s.path("ringfence.service"), []byte("# mine\n"), 0o644))
	says(t, succeeds(t, s.setup("localhost")).Stderr, "not brought up to date", "--force")
	fails(t, cmdtest.Run(t, "setup", "--dir", s.dir, "--remove"), "has been edited")
	succeeds(t, s.setup("localhost", "--force"))
	says(t, s.read("ringfence.service"), "ExecStart=")

	says(t, succeeds(t, cmdtest.Run(t, "setup", "--dir", s.dir, "--remove")).Stdout, "data stays")
	succeeds(t, s.setup("localhost"))
	s.start()
	fails(t, cmdtest.Run(t, "setup", "--dir", s.dir, "--remove", "--delete-data"), "is running")
	s.node.Terminate(t)
	succeeds(t, cmdtest.Run(t, "setup", "--dir", s.dir, "--remove", "--delete-data"))
	if left, _ := os.ReadDir(s.dir); len(left) != 1 || left[0].Name() != "backup.key" {
		t.Errorf("the removal has left %v", left)
	}
}

func TestNodeServesVisitorsAtAnAddressThatItCannotReach(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.found("--advertise", "127.0.0.99") // as behind NAT
	s.start()
	s.deploy("shop", `"workers_dev": true`, "")
	if got := s.visit("shop.localhost"); got != "shop" {
		t.Errorf("visitors get %q", got)
	}
}

func TestACMEAloneReturnsToLetsEncrypt(t *testing.T) {
	t.Parallel()
	s, staging := newServer(t), "https://127.0.0.1:1/dir"
	s.found("--acme", staging, "--web-redirect", "off")
	says(t, s.read("ringfence.service"), " --acme="+staging+" ")
	s.found("--acme")
	says(t, s.read("ringfence.service"), " --acme ")
}

func TestSetupOverwritesNothingOfOthers(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"ringfence.service", "tls/ca.key", "token", "node/file",
		"server.json", "node.env", "setup.json"} {
		s := newServer(t)
		check(t, os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
		check(t, os.WriteFile(s.path(name), []byte("{}"), 0o600))
		unchanged := s.keepFiles()
		s.setup("localhost").Want(t, shell.ExitError, "not from setup", "move it away")
		unchanged()
	}
}

func TestSetupChecksPortsBeforeItWrites(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	for _, addr := range []string{s.Web, s.Listen, s.Gossip, s.HTTP} {
		ln, err := net.Listen("tcp", addr)
		check(t, err)
		_, port, _ := net.SplitHostPort(addr)
		s.setup("localhost").Want(t, shell.ExitError, "port "+port+" is not free")
		check(t, ln.Close())
	}
	s.setup("localhost", "--web", s.Listen).Want(t, shell.ExitError, "is not free")
	if _, err := os.Stat(s.dir); err == nil {
		t.Error("it has written files")
	}
}

func TestSetupThatFailedCanBeRepeated(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	fails(t, s.setup("localhost", "--timeout", "1ns"), "was not founded", "repeat the command")
	// This run founds the cluster, and fails after that.
	check(t, os.Mkdir(s.path("node.env"), 0o700))
	fails(t, s.setup("localhost", "--shards", "4"), "node.env")
	check(t, os.Remove(s.path("node.env")))
	if out := succeeds(t, s.setup("localhost")).Stdout; !loginLine.MatchString(out) {
		t.Errorf("the first token is lost:\n%s", out)
	}
}

func TestSetupRefusesMistakes(t *testing.T) {
	t.Parallel()
	s, token := newServer(t), secure.NewAccessToken()
	token.Addr = s.Listen
	for args, want := range map[string]string{
		"":                                "want a DNS name",
		"https://ops.test":                "is not a DNS name",
		"192.0.2.1":                       "is not a DNS name",
		"TOKEN":                           "put --join before it",
		"localhost --join TOKEN":          "or else --join",
		"--join TOKENx":                   "cut off or mistyped",
		"--join TOKEN --rename":           "takes --rename from the cluster",
		"localhost --shards 0":            "--shards 0",
		"localhost --web 443":             "want HOST:PORT",
		"localhost --advertise 0.0.0.0":   "--advertise",
		"localhost --acme=ca.test":        "want a URL",
		"localhost --backup ftp://a/b":    "not supported",
		"localhost -- --no-such-flag":     "after --",
		"localhost -- --zone a forgotten": "is not a flag of node",
	} {
		o := s.setup(strings.Fields(strings.ReplaceAll(args, "TOKEN", token.Reveal()))...)
		o.Want(t, shell.ExitUsage, want)
		if strings.Contains(o.Stderr, token.Reveal()) {
			t.Errorf("%s: the error has the token", args)
		}
	}
}

func TestSecondServerGetsTheClustersSettings(t *testing.T) {
	t.Parallel()
	a, b, backup := newServer(t), newServer(t), filepath.Join(t.TempDir(), "backup")
	a.found("--backup", backup, "--", "--fetch-allow", "public,10.0.5.0/24")
	a.start()
	succeeds(t, a.run("backup", "now"))
	token := a.createNodeToken("b")
	a.node.Terminate(t)
	fails(t, b.setup("--join", token), "no node answers", "--via")

	// The newcomer cannot read the backup.
	check(t, os.Rename(backup, backup+".real"))
	check(t, os.WriteFile(backup, nil, 0o600)) // so that the first server does not fill it
	a.start()
	fails(t, b.setup("--join", token), "mount the same directory")
	check(t, os.Remove(backup))
	check(t, os.Rename(backup+".real", backup))

	// A script may give every server the same flags.
	fails(t, b.setup("--join", token, "--acme"), "--acme differs from the cluster's")
	fails(t, b.setup("--join", token, "--backup", t.TempDir()), "--backup differs")
	o := succeeds(t, b.setup("--join", token, "--acme=off", "--backup", backup, "--shards", "4"))
	says(t, o.Stderr, "two servers", "only when a cluster is founded")
	says(t, b.read("ringfence.service"), "--join "+a.Gossip, "--console-host localhost",
		" --workers", "--fetch-allow public,10.0.5.0/24", "--backup "+backup,
		"--backup-key-file "+b.path("backup.key"))
	for _, name := range []string{"token", "backup.key", "tls/ca.key"} {
		if a.read(name) != b.read(name) {
			t.Errorf("%s differs", name)
		}
	}
	b.start()
	if status := b.readStatus(); len(status.Nodes) != 2 || !status.Setup {
		t.Errorf("got the status %+v", status)
	}
	unchanged := b.keepFiles()
	says(t, succeeds(t, b.setup("--join", token)).Stdout, "nothing changes")
	unchanged()
	fails(t, newServer(t).setup("--join", token), "another server has used the token")

	other := newServer(t)
	other.found()
	unchanged = other.keepFiles()
	fails(t, other.setup("--join", token), "data of another cluster")
	unchanged()
}

func TestCredentialsReachEveryServerButNoUnit(t *testing.T) {
	a, b, url := newServer(t), newServer(t), s3test.Serve(t, bucket.NewMemory()).URL()
	cmdtest.Unsetenv(t, "AWS_ACCESS_KEY_ID")
	fails(t, a.setup("localhost", "--backup", url), "sudo -E")
	t.Setenv("AWS_ACCESS_KEY_ID", "name")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "pass word")
	out := a.found("--backup", url).Stdout
	cmdtest.Unsetenv(t, "AWS_ACCESS_KEY_ID")
	cmdtest.Unsetenv(t, "AWS_SECRET_ACCESS_KEY")
	says(t, a.found("--backup", url).Stdout, "nothing changes")

	_, script, _ := strings.Cut(out, "Start the node with:\n")
	script, _, _ = strings.Cut(script, "Commands on")
	c := cmdtest.Command(t.Context())
	c.Path, c.Args = "/bin/sh", []string{"sh", "-c", strings.Replace(script, "\n", "\nexec", 1)}
	cmdtest.Start(t, c, nil).AwaitLine(t, "serving at ")
	succeeds(t, a.run("backup", "now"))
	out += succeeds(t, b.setup("--join", a.createNodeToken("b"))).Stdout
	says(t, b.read("node.env"), "AWS_ACCESS_KEY_ID=name\n", `AWS_SECRET_ACCESS_KEY="pass word"`)
	if strings.Contains(out+a.read("ringfence.service")+b.read("ringfence.service"), "pass word") {
		t.Error("the secret is in the output or in a unit")
	}
}

func TestAuthorityIsRotatedAsThePageSays(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.found()
	dir, old := s.path("tls"), s.read("tls/ca.crt")
	succeeds(t, cmdtest.Run(t, "cert", "init", "localhost", "--renew", "--ca", dir))
	succeeds(t, cmdtest.Run(t, "cert", "issue", "node", "first", "--ca", dir, "--out", dir))
	onlyNew := strings.TrimSuffix(s.read("tls/ca.crt"), old)
	check(t, os.WriteFile(s.path("tls/ca.crt"), []byte(onlyNew), 0o600))
	s.start()
	succeeds(t, newServer(t).setup("--join", s.createNodeToken("next")))
}

func TestSetupWritesAPlainBackupOnlyWhenAsked(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.found("--backup", t.TempDir(), "--backup-key-file", "none")
	succeeds(t, s.setup("localhost"))
	says(t, s.read("ringfence.service"), "--backup-key-file none")

	succeeds(t, s.setup("localhost", "--backup-key-file", s.path("backup.key")))
	says(t, s.read("ringfence.service"), "--backup-key-file "+s.path("backup.key"))
}
