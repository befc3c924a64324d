//go:build unix && slow

package conform

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// writeCertificate writes server.crt and server.key for localhost, and returns the first's path.
func writeCertificate(t *testing.T, dir string) string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	c := &x509.Certificate{Subject: pkix.Name{CommonName: "test"}, DNSNames: []string{"localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	for name, block := range map[string]*pem.Block{"server.crt": {Type: "CERTIFICATE", Bytes: cert},
		"server.key": {Type: "PRIVATE KEY", Bytes: private}} {
		must(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600))
	}
	return filepath.Join(dir, "server.crt")
}

func TestAppsUseSocketsAsUnderWrangler(t *testing.T) {
	dir := filepath.Join(copyApps(t), "pg", "sockets")
	ca := writeCertificate(t, filepath.Dir(dir))
	drive := func(p *program, ready string, args ...string) []string {
		p.env = append(p.env, "NODE_EXTRA_CA_CERTS="+ca, "SSL_CERT_FILE="+ca)
		stop := p.start(ready, args...)
		defer stop()
		return driveApp(t, dir, nil, nil)
	}
	want := drive(newWrangler(t, dir, *appPackages), "Ready on ", "dev", "--ip=127.0.0.1",
		"--port=7423")
	got := drive(newRingfence(t, dir), "tarted in ", "dev", "--data", t.TempDir())
	t.Log(strings.Join(got, "\n"))
	if len(got) != len(want) || len(got) == 0 {
		t.Fatalf("got %d lines, and Wrangler %d", len(got), len(want))
	}
	for i := range want {
		if strings.HasPrefix(want[i], "node:tls upgrades") { // workerd cannot, while a read waits
			want[i] = `node:tls upgrades: [200,"secret"]`
		}
		if got[i] != want[i] {
			t.Errorf("got  %s\nwant %s", got[i], want[i])
		}
	}
}

func TestAppsReachPostgresFromACluster(t *testing.T) {
	dir := filepath.Join(copyApps(t), "pg", "drivers")
	ca := writeCertificate(t, dir)
	startPostgres(t, "-l", "--ssl_cert_file="+ca, "--ssl_key_file="+filepath.Join(dir, "server.key"))
	log := newLog(t)
	c, err := local.Start(local.Options{Nodes: 3, Dir: t.TempDir(), Level: "info", Web: true,
		Log: log, Env: []string{asProgram + "=1", "SSL_CERT_FILE=" + ca},
		Flags: []string{"--workers", "--timing", "slow", "--fetch-allow", "127.0.0.1:9432"}})
	must(t, err)
	t.Cleanup(func() { must(t, c.Kill()) })
	for _, n := range c.All {
		_, err := n.WaitServing(t.Context(), len(c.All))
		must(t, err)
	}
	operator := newRingfence(t, dir)
	run := func(input string, args ...string) {
		command := operator.makeCommand(append(args, "--server", c.Servers()[0]))
		command.Stdin = strings.NewReader(input)
		must(t, command.Run())
	}
	expect := func(path, want string) {
		t.Helper()
		r, err := http.Get("http://" + c.All[0].Web + path)
		must(t, err)
		defer r.Body.Close()
		if got, _ := io.ReadAll(r.Body); !strings.Contains(string(got), want) {
			t.Errorf("%s: got %.300q, want %q", path, got, want)
		}
	}
	const (
		byName    = "postgres://app:example@localhost:9432/postgres"
		byAddress = "postgres://app:example@127.0.0.1:9432/postgres"
	)
	run("", "deploy")
	secret := operator.find(`no connection string.*secret put (\w+)`)
	expect("/pg", "secret put "+binding.HyperdrivePrefix+"DB")
	for _, driver := range []string{"/pg?", "/postgres?"} {
		expect(driver+byName, "false")
		expect(driver+byName+"?sslmode=verify-full", "true")
	}
	expect("/pg?"+byAddress+"?sslmode=verify-full", "cannot validate certificate")
	expect("/rows?"+byName+"?sslmode=verify-full", "20000")

	for text, want := range map[string]string{
		byName: "true", byName + "?sslmode=disable": "false",
		byAddress + "?sslmode=require":   "true",
		byAddress + "?sslmode=verify-ca": "true", byName + "?sslmode=verify-full": "true",
	} {
		run(text, "secret", "put", secret)
		for _, path := range []string{"/pg", "/postgres", "/parts"} {
			expect(path, want)
		}
	}
	run(byAddress+"?sslmode=verify-full", "secret", "put", secret)
	expect("/parts", "cannot validate certificate")
	expect("/log", "undefined")
	cmdtest.Eventually(t, "the password's line", func() bool {
		return strings.Contains(log.String(), "the password is")
	})
	if strings.Contains(log.String(), "is example") {
		t.Error("the log has the password")
	}

	// The first node still runs its objects' timers, but has lost its majority.
	expect("/clerks?"+byName, "undefined")
	holds := func(condition string) func() bool {
		return func() bool {
			out, err := exec.Command("psql", "-Atc", "SELECT "+condition+" FROM marks", byName).Output()
			must(t, err)
			return string(out) == "t\n"
		}
	}
	cmdtest.Eventually(t, "rows", holds("count(*) > 50"))
	for _, n := range c.All[1:] {
		n.Process().Signal(syscall.SIGSTOP)
	}
	cmdtest.EventuallyWithin(t, 20*time.Second, "the deposed objects to fall silent",
		holds("max(at) < now() - interval '3 seconds'"))
}
