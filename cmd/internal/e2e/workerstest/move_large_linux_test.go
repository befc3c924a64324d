//go:build slow

package workerstest

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var peakMemory = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

// runUntil runs a command, and kills it once stop reports true. Without stop, it must succeed.
func (m *move) runUntil(stop func() bool, args ...string) {
	m.t.Helper()
	c := program(m.t, m.project, args...)
	out := cmdtest.NewOutput()
	c.Env, c.Stdout, c.Stderr = append(c.Env, m.env...), out, out
	began := time.Now()
	check(m.t, c.Start())
	var hasEnded atomic.Bool
	ended := make(chan error, 1)
	go func() {
		err := c.Wait()
		hasEnded.Store(true)
		ended <- err
	}()

	// The peak in the result of Wait would include the test's own memory from before the exec.
	peak := 0
	cmdtest.EventuallyWithin(m.t, 20*time.Minute, "the command ends", func() bool {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.Process.Pid))
		if found := peakMemory.FindSubmatch(status); found != nil {
			peak, _ = strconv.Atoi(string(found[1]))
		}
		return hasEnded.Load() || stop != nil && stop()
	})
	_ = c.Process.Kill() // it may have ended
	if err := <-ended; (err == nil) != (stop == nil) || stop != nil && c.ProcessState.Exited() {
		m.t.Fatalf("%s has ended with %v:\n%s", args, err, out)
	}

	m.t.Logf("%s: %v, %d MiB, killed: %t", args[1], time.Since(began).Round(time.Second), peak>>10,
		stop != nil)
	if peak > 256<<10 {
		m.t.Errorf("%s has used %d MiB", args, peak>>10)
	}
}

func TestLargeMoveSurvivesKills(t *testing.T) {
	needWorkerd(t)
	scale := slowtest.Pick(1, 10)
	objects, keys, files, megabytes := 1000*scale, 10_000*scale, 500*scale, 20*scale
	m := startMove(t, startOnWorkerd, 1)
	for i := 0; i < objects; i += 100 {
		m.api.add("Box", strings.Fields(m.old.do("manyObjects", fmt.Sprint(i), "100"))...)
	}
	for i := 0; i < keys; i += 100 {
		m.old.do("manyKeys", fmt.Sprint(i), "100")
	}
	for i := 0; i < files; i += 100 {
		m.old.do("manyFiles", fmt.Sprint(i), "100")
	}
	m.old.do("sql", "DB", "CREATE TABLE t (id INTEGER PRIMARY KEY, body TEXT, data BLOB)")
	for range megabytes / 5 {
		m.old.do("sql", "DB", `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
			WHERE i < 5000) INSERT INTO t SELECT NULL, hex(randomblob(300)), randomblob(400) FROM n`)
	}

	download := []string{"move", "download", m.url, "data"}
	for i := range int64(3) {
		m.runUntil(func() bool { return m.received.Load() > (i+1)*int64(megabytes)<<19 }, download...)
	}
	m.runUntil(nil, download...)

	upload := slices.Concat([]string{"move", "upload", "data"}, m.flags)
	has := func(args ...string) func() bool {
		return func() bool {
			out, _ := program(t, m.project, slices.Concat(args, m.flags)...).Output()
			return strings.Contains(string(out), "5")
		}
	}
	m.runUntil(has("kv", "key", "get", "key 5", "--binding", "KV"), upload...)
	m.runUntil(has("objects", "Box", "--prefix", "box 5", "--limit", "1"), upload...)
	m.runUntil(func() bool {
		out, _ := program(t, m.project, slices.Concat([]string{"inspect", "RingfenceD1/one", "--json"},
			m.flags)...).Output()
		return strings.Contains(string(out), `"unfinished": true`)
	}, upload...)
	m.runUntil(nil, upload...)
	m.runUntil(nil, slices.Concat([]string{"move", "check", m.url}, m.flags)...)
	m.received.Store(0)
	m.runUntil(nil, append(download, "--again")...)
	t.Logf("that pass has transferred %.1f MiB", float64(m.received.Load())/(1<<20))

	m.does("deploy")
	m.same("sql", "DB", "SELECT count(*), sum(length(body) + length(data)) FROM t")
	m.same("name", "BOX", "box 990", "sql", "SELECT * FROM t")
	if out := m.does("inspect", "Box/box 100", "--json").out; strings.Contains(out, "alarm_held") {
		t.Errorf("an alarm is still held: %s", out)
	}

	m.new.do("name", "BOX", "box 777", "put", "n", "778")
	m.new.do("name", "BOX", "box 770", "sql", "UPDATE t SET n = 771")
	m.new.do("sql", "DB", "UPDATE t SET body = 'x' || substr(body, 2) WHERE id = 7777")
	m.does("kv", "key", "put", "key 7777", "value 7778", "--metadata", `{"i":7777}`, "--binding", "KV")
	m.new.do("putFile", "file 7", strings.Repeat("7 ", 399)+"8 ")
	m.check(1, "data").says(`"Box/box 777": it differs in its keys`, "5 items",
		`"Box/box 770": it differs in the table t`, "DB: it differs in the table t",
		`"KV/key 7777": it differs in its value\n`, `"FILES/file 7": it differs in its content`)
}
