package clustertest

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// matrix collects which callers got through which door.
type matrix struct {
	t    *testing.T
	rows map[string][]string
}

func (m matrix) add(door, who string, allowed, want bool, output string) {
	m.t.Helper()
	if allowed != want {
		m.t.Errorf("%s by %s: allowed %v, want %v: %s", door, who, allowed, want, output)
	}
	m.rows[door] = append(m.rows[door], map[bool]string{true: "yes", false: "-"}[allowed])
}

func (m matrix) print(columns []string) {
	w := tabwriter.NewWriter(m.t.Output(), 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "\t%s\n", strings.Join(columns, "\t"))
	for _, door := range slices.Sorted(maps.Keys(m.rows)) {
		fmt.Fprintf(w, "%s\t%s\n", door, strings.Join(m.rows[door], "\t"))
	}
	_ = w.Flush() // the test's output does not fail
}

// TestWhoMayRunWhat runs every command that needs a cluster with a certificate of each role,
// without one, with an expired one and with one of another cluster. With -v it prints the table.
func TestWhoMayRunWhat(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	certs := newCertificates(t, "shop")
	dirs := map[string]string{"expired": t.TempDir(),
		"foreign": newCertificates(t, "bank").issue("node", "one")}
	member := secure.Identity{Principal: tcp.Principal{Role: tcp.RoleNode, Name: "one"}}
	if err := secure.Issue(certs.ca, dirs["expired"], member, -time.Second); err != nil {
		t.Fatal(err)
	}
	for _, role := range secure.Roles {
		dirs[role] = certs.issue(role, "one")
	}
	at, err := local.FreeAddrs(2)
	if err != nil {
		t.Fatal(err)
	}
	nodeAt := func(a local.Addrs) []string {
		return []string{"node", "--data", t.TempDir(), "--listen", a.Listen, "--gossip", a.Gossip,
			"--http", "off", "--shards", "4"}
	}
	first := startNode(t, append(nodeAt(at[0]), "--tls", dirs["node"]))
	if !first.Wait(time.After(time.Minute), nil, "serving at") {
		t.Fatal("the node does not serve")
	}
	backup := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(backup, []byte(`{"object":"Map/b","storage":[]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	// A command got through if it succeeds, or prints the text.
	commands := map[string]struct{ args, text string }{
		"backup":  {"now", "--backup"},
		"bench":   {"echo --callers 1 --objects 1 --warmup 0s --duration 500ms", ""},
		"call":    {"Counter/a Increment 1", ""},
		"delete":  {"Map/b --yes", ""},
		"doctor":  {"", ""},
		"drop":    {"Counter/a --message 0-1-1", "no such message waits"},
		"resume":  {"--yes", ""},
		"gateway": {"--web 127.0.0.1:0 --web-open", "web port at "},
		"import":  {backup, ""},
		"inspect": {"Counter/a", ""},
		"leave":   {"", "last remaining member"},
		"objects": {"Counter", ""},
		"find":    {"Counter by", ""},
		"profile": {"--duration 1ms --out " + t.TempDir(), ""},
		"remove":  {"0000000000000001", "not a member"},
		"rewind":  {"Map/b --at 1s --yes", "has no backup"},
		"runs":    {"Counter", "cannot find the flow"},
		"sql":     {"Sheet/none VALUES(1)", "has no database"},
		"storage": {"Counter/a", ""},
		"tail":    {"", "following node"},
		"where":   {"Counter/a", ""},

		"token":    {"list", ""},
		"schedule": {"run Counter/a none", "none of that name"},
	}
	m := matrix{t, map[string][]string{}}
	columns := append(slices.Clone(secure.Roles), "none", "expired", "foreign")
	try := func(name, text string, args func() []string) {
		for _, who := range columns {
			var env []string
			if dir := dirs[who]; dir != "" {
				env = append(env, shell.TLSEnv+"="+dir)
			}
			allowed, output := getsThrough(t, args(), text, env...)
			m.add(name, who, allowed, access.Commands[name].Allows(who), output)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(access.Commands)) {
		if slices.Contains([]string{"deploy", "undeploy", "rollback", "secret", "queues"}, name) {
			continue // they need the engine: the tests of cmd/workers try their rights
		}
		if name == "login" {
			continue // it takes no certificate
		}
		c := commands[name]
		if access.Commands[name] != access.Local && name != "node" {
			try(name, c.text, func() []string {
				return append(strings.Fields(name+" "+c.args), "--server", at[0].Listen)
			})
		}
	}
	// This comes last, because it leaves a dead member behind.
	try("node", "msg=admitted", func() []string {
		return append(nodeAt(at[1]), "--join", at[0].Gossip, "--log-level", "info")
	})
	m.print(columns)
}

// getsThrough runs a command until it ends, prints text, or logs that TLS keeps it out. A gateway
// must also pass a call on.
func getsThrough(
	t *testing.T, args []string, text string, env ...string,
) (allowed bool, output string) {
	t.Helper()
	c := cmdtest.Command(t.Context(), args...)
	c.Env = append(c.Env, env...)
	p := cmdtest.Start(t, c, nil)
	out, ended := p.Out, p.Ended
	defer func() {
		_ = c.Process.Kill() // it may have ended
		<-ended
		if output == "" && t.Failed() {
			t.Log(out)
		}
	}()
	has := func(s string) bool { return s != "" && strings.Contains(out.String(), s) }
	cmdtest.Eventually(t, fmt.Sprint(args, " is let in or refused"), func() bool {
		select {
		case <-ended:
			allowed = c.ProcessState.Success() || has(text)
			return true
		default:
			allowed = has(text)
			return allowed || has("WARN") && (has("encrypted") || has("certificate"))
		}
	})
	_, after, _ := strings.Cut(out.String(), text)
	if allowed && args[0] == "gateway" {
		status, body := post(t, "http://"+strings.Fields(after)[0]+"/v1/objects/Counter/a/Get", "")
		return status == http.StatusOK, body
	}
	return allowed, out.String()
}

// TestWhoMayOpenWhat tries every HTTP route as a stranger, a user and an operator. Certificates
// play no part there. With -v it prints the table.
func TestWhoMayOpenWhat(t *testing.T) {
	slowtest.Only(t)
	at, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("RINGFENCE_TOKEN", "operators")
	web := startWeb(t, "node", "--data", t.TempDir(), "--listen", at[0].Listen,
		"--gossip", at[0].Gossip, "--http", at[0].HTTP, "--web", "127.0.0.1:0")
	paths := map[string]string{"/": "/visits/a", "/v1/admin/": "/v1/admin/status",
		"/v1/objects/": "/v1/objects/Counter/a/Get"}
	headers := map[string]http.Header{"stranger": {"Authorization": {"Bearer guess"}},
		"user": {"User": {"ann"}}, "operator": {"Authorization": {"Bearer operators"}}}
	m, columns := matrix{t, map[string][]string{}}, []string{"stranger", "user", "operator"}
	for route, guest := range access.Routes {
		host, method := at[0].HTTP, http.MethodGet
		if guest != access.Operator && strings.HasPrefix(route, "/v1/") || route == "/" {
			host = web
		}
		if route == "/v1/objects/" {
			method = http.MethodPost
		}
		public := guest == access.Everybody || guest == access.Application || route == "/ui/"
		for _, who := range columns {
			r, err := http.NewRequest(method, "http://"+host+cmp.Or(paths[route], route), nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Header = headers[who]
			res, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			res.Body.Close()
			m.add(route, who, res.StatusCode/100 != 4, public || who == guest.String(), res.Status)
		}
	}
	m.print(columns)
}
