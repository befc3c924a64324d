package cmd

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// runHere runs a command in this process.
func runHere(t *testing.T, args ...string) cmdtest.Outcome {
	began := time.Now()
	var stdout, stderr strings.Builder
	code := execute(t.Context(), &shell.App{Name: "ringfence", Out: &stdout, Err: &stderr}, args)
	return cmdtest.Outcome{Code: code, Stdout: stdout.String(), Stderr: stderr.String(),
		Line: strings.Join(args, " "), Took: time.Since(began)}
}

func TestEmptyVariablesAreRefused(t *testing.T) {
	// Each command has another mistake, so that it would not get far without the check.
	for _, c := range []struct{ variable, command, want string }{
		{shell.TLSEnv, "node", "RINGFENCE_TLS is empty"},
		{shell.TLSEnv, "gateway --server x", "RINGFENCE_TLS is empty"},
		{shell.TLSEnv, "status --server x", "RINGFENCE_TLS is empty"},
		{shell.TLSEnv, "dev --from x", "RINGFENCE_TLS is empty"},
		{shell.ServerEnv, "status --timeout 0", "RINGFENCE_SERVER is empty"},
		{shell.ServerEnv, "status --server x", "want HOST:PORT"},
		{shell.TLSEnv, "node --tls dir", "--data is missing"},
		{shell.TLSEnv, "node --web-loopback", "--data is missing"}, // `dev` has checked
		{shell.TLSEnv, "up --nodes 0", "0 nodes"},
		{shell.TLSEnv, "dev --watch no-such-directory", "--watch"},
	} {
		for _, empty := range []string{"", " \r"} {
			t.Setenv(c.variable, empty)
			runHere(t, strings.Fields(c.command)...).Want(t, shell.ExitUsage, c.want)
		}
		cmdtest.Unsetenv(t, c.variable)
	}
	t.Setenv(shell.TLSEnv, "dir")
	if slices.ContainsFunc(local.Command("node").Env,
		func(s string) bool { return strings.HasPrefix(s, shell.TLSEnv+"=") }) {
		t.Errorf("a local node inherits %s", shell.TLSEnv)
	}
	t.Setenv(shell.ServerEnv, "a:1, b:2\r")
	if got := shell.KnownServers(); !slices.Equal(got, []string{"a:1", "b:2"}) {
		t.Errorf("the servers are %q", got)
	}
}

func TestStrayVariablesGetAWarning(t *testing.T) {
	node, _, err := newRoot(&shell.App{Name: "ringfence"}).Find([]string{"node"})
	if err != nil {
		t.Fatal(err)
	}
	quiet := []string{"SERVER=a", "TLS=a", "TOKEN=a", "PARENT=1", "FAULT=kill", "NODE=a",
		"TEST_AS_PROGRAM=1", "SERVICE_HOST=10.0.0.1", "SERVICE_PORT=7420", "SERVICE_PORT_HTTP=7422",
		"PORT=tcp://10.0.0.1:7420", "PORT_7420_TCP=tcp://10.0.0.1:7420", "PORT_7421_UDP_ADDR=a",
		"WEB_SERVICE_HOST=10.0.0.1", "WEB_PORT=tcp://10.0.0.1:80", "WEB_PORT_80_TCP_PROTO=tcp"}
	for _, v := range quiet {
		if got := strays(node, []string{"RINGFENCE_" + v, "OTHER_" + v}); got != nil {
			t.Errorf("%s: %v", v, got)
		}
	}
	for v, want := range map[string]string{
		"DATA=a": "--data?", "DATA_DIR=a": "--data?", "JOIN=a": "--join?", "WEB_TLS=a": "--web-tls?",
		"BOOTSTRAPEXPECT=3": "--bootstrap-expect?", "TOKEN_FILE=a": "--admin-token-file?",
		"SERVERS=a": "RINGFENCE_SERVER?", "TSL=a": "RINGFENCE_TLS?", "TLS_DIR=a": "RINGFENCE_TLS?",
		"tls=a": "RINGFENCE_TLS?", "TIMEOUT=1": "--timeout?", "COLOUR=a": "read only", "=": "read only",
	} {
		if got := strays(node, []string{"RINGFENCE_" + v}); len(got) != 1 ||
			!strings.Contains(got[0].Advice, want) {
			t.Errorf("%s: %v, want %q", v, got, want)
		}
	}
	t.Setenv("RINGFENCE_TOKN", "sesame")
	o := runHere(t, "version")
	o.Want(t, 0, "RINGFENCE_TOKN", "RINGFENCE_TOKEN?")
	if strings.Contains(o.Stderr, "sesame") {
		t.Errorf("the warning has the value: %s", o.Stderr)
	}
	if o := runHere(t, "__complete", "ver"); strings.Contains(o.Stderr, "TOKN") {
		t.Errorf("completion warns: %s", o.Stderr)
	}
}

func TestIssueForACluster(t *testing.T) {
	ca := filepath.Join(t.TempDir(), "certs")
	runHere(t, "cert", "init", "shop.", "--ca", ca).Want(t, shell.ExitError, "no dot at the end")
	runHere(t, "cert", "init", "shop", "--ca", ca).Want(t, 0)
	issue := []string{"cert", "issue", "node", "n1", "--ca", ca}
	runHere(t, append(issue, "--cluster", "bank")...).Want(t, 0)
	runHere(t, append(issue, "--cluster", "Bank")...).Want(t, shell.ExitUsage, `"Bank"`)
	runHere(t, append(issue, "--days", "999999")...).Want(t, shell.ExitUsage, "--days")
}
