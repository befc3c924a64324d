package clustertest

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestSecretsStayWhereTheyAre plants secrets as users give them to a node, and looks for them in
// its command line, log, answers, metrics and files.
func TestSecretsStayWhereTheyAre(t *testing.T) {
	slowtest.Only(t)
	const token, login, password = "planted-token", "planted-login", "planted-password"
	dir := t.TempDir()
	file := filepath.Join(dir, "token")
	if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(dir, "data")
	ports, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	at := ports[0]
	tls := newCertificates(t, "shop").issue("node", "n1")
	pem, err := os.ReadFile(filepath.Join(tls, "tls.key"))
	if err != nil {
		t.Fatal(err)
	}
	key := strings.Split(string(pem), "\n")[1]
	p := cmdtest.Command(t.Context(), "node", "--data", data, "--listen", at.Listen, "--gossip",
		at.Gossip,
		"--http", at.HTTP, "--web", "127.0.0.1:0", "--admin-token-file", file, "--log-level",
		"debug", "--tls", tls)
	stderr := cmdtest.NewOutput()
	node := cmdtest.Start(t, p, stderr)
	stdout, web := node.Out, node.AwaitLine(t, "web port at ")
	seen := map[string]string{}
	operators := "http://" + at.HTTP
	for i, url := range []string{
		operators + "/v1/admin/inspect?object=Counter/a&password=" + password,
		operators + "/v1/admin/nothing?password=" + password,
		operators + "/metrics",
		"http://" + web + "/v1/objects/Counter/a/Get?password=" + password,
		"http://" + web + "/v1/objects/Counter/a/Nothing?password=" + password,
	} {
		for _, bearer := range []string{token, login} {
			status, body := post(t, url, "", "Authorization: Bearer "+bearer,
				"Cookie: session="+login,
				"User: ann")
			if status == http.StatusMethodNotAllowed { // metrics
				body = get(t, url)
			}
			seen[fmt.Sprintf("answer %d to %s", i, bearer)] = body
		}
	}
	o := cmdtest.Run(t, "gateway", "--server", at.Listen, "--web", "127.0.0.1:0", "--web-origin",
		"https://ann:"+password+"@shop.example.com/cart")
	seen["error of a command"] = o.Stderr
	t.Setenv("RINGFENCE_TOKEN", token)
	seen["help"] = cmdtest.Run(t, "node", "--help").Stdout
	if err := os.WriteFile(filepath.Join(tls, "tls.crt"), pem, 0o600); err != nil {
		t.Fatal(err)
	}
	o = cmdtest.Run(t, "status", "--server", at.Listen, "--tls", tls)
	o.Want(t, shell.ExitError)
	seen["error about a key in place of a certificate"] = o.Stderr
	if line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.Process.Pid)); err == nil {
		seen["command line"] = string(line)
	}
	seen["log"], seen["output"] = stderr.String(), stdout.String()
	err = filepath.WalkDir(data, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		seen[path] = string(b)
		if os.IsNotExist(err) { // Pebble has removed it
			return nil
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	if !strings.Contains(seen["log"], "level=DEBUG") {
		t.Error("the log has no debug lines")
	}
	for where, text := range seen {
		for _, secret := range []string{token, login, password, key} {
			if i := bytes.Index([]byte(text), []byte(secret)); i >= 0 {
				t.Errorf("%s has %s: …%.200q", where, secret, text[max(0, i-80):])
			}
		}
	}
}

func get(t *testing.T, url string) string {
	t.Helper()
	r, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(r.Body); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
