package clustertest

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestUsageErrors(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for _, c := range []struct {
		args string
		want []string
	}{
		{"frobnicate", []string{`unknown command "frobnicate"`, "--help"}},
		{"bench frobnicate", []string{`unknown command "frobnicate"`}},
		{"call", []string{"0 arguments", "CLASS/KEY METHOD [JSON]"}},
		{"call Counter/a", []string{"1 argument:"}},
		{"call Counter Increment", []string{"want CLASS/KEY"}},
		{"call 9/a Increment", []string{"9"}},
		{"call Counter/ Increment", []string{"key is empty"}},
		{"call Map/a Get text", []string{"not JSON", `'"text"'`}},
		{"call Map/a Get @nowhere.json", []string{"nowhere.json"}},
		{"call Counter/a Get --server nowhere", []string{`"nowhere"`, "HOST:PORT"}},
		{"call Counter/a Get --timeout 0s", []string{"--timeout", "above 0"}},
		{"call Counter/a Get --timeout soon", []string{"--timeout"}},
		{"call Counter/a Get --colour red", []string{"--colour"}},
		{"completion tcsh", []string{`unknown command "tcsh"`}},
		{"status --json=maybe", []string{"--json maybe", "want true or false"}},
		{"gen now", []string{"1 argument:"}},
		{"gen --type", []string{"--type"}},
		{"status now", []string{"1 argument:"}},
		{"where", []string{"CLASS/KEY"}},
		{"where nonsense", []string{"want CLASS/KEY"}},
		{"verify now", []string{"1 argument:"}},
		{"verify --data x --server 127.0.0.1:1", []string{"--data and --server"}},
		{"verify --data x,,y", []string{"--data", "empty"}},
		{"up --nodes 0", []string{"0 nodes", "want 1 to"}},
		{"up --nodes three", []string{"--nodes"}},
		{"up --base-port 65530", []string{"--base-port 65530"}},
		{"up --log-level loud", []string{"--log-level loud", "debug, info, warn or error"}},
		{"node", []string{"--data is missing"}},
		{"node --data x --join=", []string{`--join "": the value is empty`}},
		{"node --data x --join a:1,,b:1", []string{"--join", "empty"}},
		{"node --data x --snapshot-rate 64QB", []string{"--snapshot-rate 64QB", "64MB"}},
		{"status --server 127.0.0.1:x", []string{"--server", "HOST:PORT"}},
		{"call Counter/a Get --timeout 5parsecs", []string{"--timeout 5parsecs", "10s"}},
		{"bench counter --mode write", []string{"increment, get or echo"}},
		{"bench counter --callers 0", []string{"--callers 0"}},
		{"bench counter --runs 0", []string{"--runs 0"}},
		{"bench counter --start 3 --server 127.0.0.1:1", []string{"only one of them"}},
		{"bench counter --start 0", []string{"0 nodes"}},
		{"bench counter --rate=-1", []string{"a rate of -1"}},
		{"bench frobnicate", []string{"hot, spread", "counter, call or all"}},
		{"bench hot now", []string{"1 argument:"}},
		{"bench hot --plot latency.gif", []string{"--plot latency.gif", ".svg or .png"}},
		{"bench hot --shards 8 --server 127.0.0.1:1", []string{"--shards 8"}},
		{"bench hot --shards 0", []string{"--shards 0"}},
		{"bench hot --conns 65", []string{"--conns 65"}},
		{"bench hot --pause 1s", []string{"--pause"}},
		{"bench pause --pause=-1s", []string{"--pause -1s"}},
		{"bench twin --reads 2", []string{"read fraction 2"}},
		{"bench kill --server 127.0.0.1:1", []string{"cannot control the processes", "--fault-cmd"}},
		{"bench kill --fault-cmd true", []string{"--start and --fault-cmd"}},
		{"bench all --only hot,cold", []string{"--only", `"cold"`}},
		{"bench all --start 99", []string{"99 nodes"}},
	} {
		cmdtest.Run(t, strings.Fields(c.args)...).Want(t, 2, c.want...)
	}
}

// Without a command, the user makes a mistake and needs help: the help goes to stderr, and stdout
// stays empty.
func TestNoCommand(t *testing.T) {
	for _, args := range [][]string{nil, {"bench"}, {"completion"}} {
		o := cmdtest.Run(t, args...)
		if o.Code != 2 || o.Stdout != "" || !strings.Contains(o.Stderr, "Commands:") ||
			!strings.Contains(o.Stderr, "\nringfence: missing command") {
			t.Errorf("%q: exit code %d, stdout %q, stderr\n%s", args, o.Code, o.Stdout, o.Stderr)
		}
	}
	if o := cmdtest.Run(t, "call", "--help"); o.Code != 0 ||
		!strings.Contains(o.Stdout, "CLASS/KEY METHOD [JSON]") ||
		o.Stderr != "" {
		t.Errorf("call --help: %+v", o)
	}
}

// A mistake in the package that gen reads is an error, not wrong usage. If the stubs are up to
// date, gen changes and prints nothing.
func TestGen(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	cmdtest.Run(t, "gen", "--package", "nowhere").Want(t, 1, "--package nowhere",
		"directory of a Go package")
	dir := t.TempDir()
	for name, src := range map[string]string{
		"go.mod": "module example.com/app\n\ngo 1.26\n",
		"a.go":   "package app\n\nimport \"context\"\n\ntype Cart struct{}\n\nfunc (*Cart) Add(context.Context, int) error { return nil }\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(src), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	cmdtest.Run(t, "gen", "--package", dir, "--type", "Nothing").Want(t, 1,
		"package app has no type Nothing")
	file := filepath.Join(dir, "basket_ref.go")
	for _, want := range []string{file + "\n", ""} {
		o := cmdtest.Run(t, "gen", "--package", dir, "--type", "Cart", "--class", "Basket")
		if o.Code != 0 || o.Stdout != want || o.Stderr != "" {
			t.Errorf("got %+v, want %q on stdout", o, want)
		}
	}
	if src, err := os.ReadFile(file); err != nil ||
		!strings.Contains(
			string(src),
			"func (r BasketRef) Add(ctx context.Context, arg int, opts ...actor.CallOption) error {",
		) {
		t.Errorf("%v\n%s", err, src)
	}
}

func TestVersion(t *testing.T) {
	var v shell.VersionInfo
	cmdtest.Run(t, "version", "--json").Decode(t, &v)
	if v.Version != node.Version || v.Go == "" || v.Platform == "" {
		t.Errorf("got %+v", v)
	}
	if o := cmdtest.Run(t, "version"); !strings.HasPrefix(o.Stdout, "ringfence "+node.Version+" ") {
		t.Errorf("got %q", o.Stdout)
	}
}

// One address has no listener, another has one that does not answer. The error names both.
func TestNoClusterThere(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	for _, args := range [][]string{{"call", "Counter/a", "Get"}, {"status"},
		{"where", "Counter/a"}, {"bench", "counter"}} {
		args = append(args, "--timeout", "600ms", "--server", silent.Addr().String()+
			","+closed.Addr().String())
		o := cmdtest.Run(t, args...)
		o.Want(t, 1, silent.Addr().String(), closed.Addr().String(), "--server", "refused")
	}
}
