package clustertest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestBackupDrill runs the commands with which docs/backup.md begins, on other ports and with few
// shards. Then it looks at the backup as an operator does, and damages it.
func TestBackupDrill(t *testing.T) {
	slowtest.Only(t)
	text, metrics := page(t, "docs/backup.md"), page(t, "docs/reference.md")
	at, err := local.FreeAddrs(2)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv(shell.ServerEnv, at[0].Listen)
	command := regexp.MustCompile(`(?m)^    (moment=\$\()?ringfence ([^#&)\n]*)(?:# prints (\S+))?`)
	moment, started := "", 0
	for _, c := range command.FindAllStringSubmatch(text, -1) {
		args := strings.Fields(
			strings.NewReplacer("$moment", moment, "127.0.0.1:7430", at[1].Listen).Replace(c[2]))
		if args[0] == "node" {
			a := at[started]
			args = append(args, "--listen", a.Listen, "--gossip", a.Gossip, "--http", a.HTTP)
			if started++; started == 1 {
				args = append(args, "--shards", "2")
			}
			if !startNode(t, args).Wait(time.After(time.Minute), nil, "serving at") {
				t.Fatalf("%s does not serve", c[2])
			}
			continue
		}
		o := cmdtest.Run(t, args...)
		o.Want(t, 0)
		if c[1] != "" {
			moment = strings.TrimSpace(o.Stdout)
		} else if c[3] != "" && strings.TrimSpace(o.Stdout) != c[3] {
			t.Errorf("%s printed %q, want %q", c[2], o.Stdout, c[3])
		}
	}
	if started != 2 || !regexp.MustCompile(`^[0-9a-f]{8}-\d+-\d+$`).MatchString(moment) {
		t.Fatalf("the drill has %d nodes, and the moment %q", started, moment)
	}

	var s ops.Status
	cmdtest.Run(t, "status", "--json").Decode(t, &s)
	if b := s.Backup; b == nil || b.Newest == "" || b.EverySeconds != 2 ||
		b.KeepSeconds != 7*86400 {
		t.Fatalf("the status has the backup %+v", b)
	}
	if o := cmdtest.Run(t, "status"); !strings.Contains(o.Stdout,
		"backups  the newest restore point is ") {
		t.Errorf("status prints\n%s", o.Stdout)
	}
	served, without := get(t, "http://"+at[0].HTTP+"/metrics"),
		get(t, "http://"+at[1].HTTP+"/metrics")
	for _, name := range pagetest.FindAll("(?m)^\\| `(ringfence_backup_\\w+)", metrics) {
		if !strings.Contains(served, "\n"+name+" ") || strings.Contains(without, name) {
			t.Errorf("a node must have the metric %s if, and only if, it has --backup", name)
		}
	}
	cmdtest.Run(t, "backup", "now", "--server", at[1].Listen).Want(t, 1, "--backup")

	var list struct {
		Clusters []struct {
			Shards, Bytes int
			Spans         []any
		}
	}
	cmdtest.Run(t, "backup", "list", "backups/", "--json", "--cluster", s.Cluster).Decode(t, &list)
	if l := list.Clusters[0]; l.Shards != 2 || l.Bytes == 0 || len(l.Spans) != 1 {
		t.Errorf("the list is %+v", l)
	}
	cmdtest.Run(t, "backup", "list", "backups", "--cluster", "other").Want(t, 1, s.Cluster)
	o := cmdtest.Run(t, "__complete", "backup", "verify", "backups", "--cluster", "")
	if !strings.HasPrefix(o.Stdout, s.Cluster+"\n") {
		t.Errorf("--cluster is completed with %q", o.Stdout)
	}

	var cut string
	err = filepath.WalkDir(filepath.Join("backups", s.Cluster, "base"),
		func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && e.Name() == "index" {
				cut = path
			}
			return err
		})
	if err != nil || os.Truncate(cut, 20) != nil {
		t.Fatalf("cannot cut %q: %v", cut, err)
	}
	o = cmdtest.Run(t, "backup", "verify", "backups")
	if name := cut[strings.Index(cut, "base"):]; o.Code != 1 || !strings.Contains(o.Stdout, name) {
		t.Errorf("with %s cut: %+v", name, o)
	}
}
