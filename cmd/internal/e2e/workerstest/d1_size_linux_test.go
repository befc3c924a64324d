//go:build slow

package workerstest

import (
	"bufio"
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var dumpMB = flag.Int("d1.mb", 4, "size of the dump of TestLargeD1Dump")

// writeD1Dump writes a file in the form of `wrangler d1 export`.
func writeD1Dump(t *testing.T, path string) (rows int) {
	f, err := os.Create(path)
	check(t, err)
	w := bufio.NewWriter(f)
	fmt.Fprintln(w, `PRAGMA defer_foreign_keys=TRUE;
		CREATE TABLE posts (id INTEGER PRIMARY KEY, user REFERENCES users, slug TEXT, body TEXT);`)
	for size := 0; size < *dumpMB*1e6; rows++ {
		n, _ := fmt.Fprintf(w, `INSERT INTO "posts" ("id","user","slug","body") `+
			"VALUES(%d,1,'%s','%x; it''s');\n", rows, rand.Text(), rand.Text()+rand.Text())
		size += n
	}
	fmt.Fprintln(w, `CREATE TABLE users (id INTEGER PRIMARY KEY); INSERT INTO users VALUES(1);
		CREATE INDEX by_slug ON posts (slug);`)
	check(t, w.Flush())
	check(t, f.Close())
	return rows
}

// TestLargeD1Dump imports a dump while another database of the same shard takes writes.
func TestLargeD1Dump(t *testing.T) {
	slowtest.Only(t)
	project := saveD1Example(t, "")
	rows := writeD1Dump(t, filepath.Join(project, "dump.sql"))
	c := startCluster(t, project, 1, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--shards", "1")
	})
	cl, err := client.Dial(t.Context(), c.Servers(), nil)
	check(t, err)
	defer cl.Close()
	quiet := cl.Object(binding.ClassD1, "quiet")
	_, err = d1.RunText(t.Context(), quiet, "CREATE TABLE t (n)")
	check(t, err)

	importing, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		calls, slowest := 0, time.Duration(0)
		for tick := time.Tick(50 * time.Millisecond); importing.Err() == nil; <-tick {
			began := time.Now()
			if _, err := d1.RunText(t.Context(), quiet, "INSERT INTO t VALUES (1)"); err != nil {
				t.Error("a quiet object has failed:", err)
			}
			calls, slowest = calls+1, max(slowest, time.Since(began))
		}
		t.Logf("the slowest of %d quiet writes took %v", calls, slowest.Round(time.Millisecond))
	})
	began := time.Now()
	p := program(t, project, append([]string{"d1", "execute", "DB", "--file", "dump.sql"},
		c.flags...)...)
	out, err := p.CombinedOutput()
	t.Logf("%d MB, %d rows: %v\n%s", *dumpMB, rows, time.Since(began).Round(time.Millisecond), out)
	stop()
	writer.Wait()
	check(t, err)
	t.Logf("peak memory of the command: %d kB", p.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	for _, n := range c.All {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
		check(t, err)
		t.Logf("peak memory of node %d: %s", n.Number,
			regexp.MustCompile(`VmHWM:\s*(.*)`).FindSubmatch(status)[1])
	}
	c.does("d1", "execute", "DB", "--command", "SELECT count(*) FROM posts; PRAGMA quick_check").
		says(fmt.Sprintf("\n%d\n", rows), "\nok\n")
}
