package clustertest

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/benchcmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var (
	stepMB       = flag.Int("sql.mb", 20, "size of the database of TestLargeStepOnANode")
	sqlDatabases = flag.Int("sql.databases", 40,
		"databases of TestMemoryOfDatabases, 256 MiB for 1,000")
)

// booksNode is one node with one shard, and a client of it.
type booksNode struct {
	*cmdtest.Node
	t   *testing.T
	cl  *client.Client
	web string
}

func startBooks(t *testing.T, flags ...string) *booksNode {
	slowtest.Only(t)
	port, err := freeport.Run(1)
	if err != nil {
		t.Fatal(err)
	}
	n := &booksNode{t: t, web: fmt.Sprint("127.0.0.1:", port)}
	n.Node = cmdtest.StartNodes(t, 1, append(flags, "--shards", "1", "--timing", "slow", "--web",
		n.web)...)[0]
	if n.cl, err = client.Dial(t.Context(), []string{n.Listen}, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.cl.Close() })
	return n
}

func (n *booksNode) call(key, method string, arg any) (result string, _ error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Minute)
	defer cancel()
	var into any
	if method == "Query" {
		into = &result
	}
	err := n.cl.Object("Books", key).Call(ctx, method, arg, into)
	return result, err
}

func (n *booksNode) must(key, method string, arg any) string {
	n.t.Helper()
	result, err := n.call(key, method, arg)
	if err != nil {
		n.t.Fatal(err)
	}
	return result
}

// restart kills the node, and starts it again.
func (n *booksNode) restart() {
	n.Kill(n.t)
	n.Start(n.t)
	n.WaitServing(n.t)
	cmdtest.Eventually(n.t, "the node answers", func() bool {
		_, err := n.call("other", "Query", "1")
		return err == nil
	})
}

// TestTransfersWithShortDeadlines sends 10,000 transfers over HTTP, with timeouts of 1 to 5 ms.
func TestTransfersWithShortDeadlines(t *testing.T) {
	n := startBooks(t)
	var callers sync.WaitGroup
	var answered atomic.Int64
	for caller := range 8 {
		callers.Go(func() {
			for i := range 1250 {
				if status, _ := post(t, fmt.Sprintf("http://%s/v1/objects/Books/%d/Transfer",
					n.web, caller%2),
					"", "User: ada", fmt.Sprintf("Ringfence-Timeout: %dms", 1+i%5)); status < 300 {
					answered.Add(1)
				}
			}
		})
	}
	callers.Wait()
	total := 0
	for _, key := range []string{"0", "1"} {
		var credits, debits int
		got := n.must(key, "Query", `SELECT group_concat(n, ' ' ORDER BY name) FROM account`)
		if _, err := fmt.Sscan(got, &credits, &debits); err != nil || credits != debits {
			t.Errorf("credits and debits of object %s: %s", key, got)
		}
		total += credits
	}
	t.Logf("%d transfers have run, and %d were answered in time", total, answered.Load())
	if total < int(answered.Load()) {
		t.Error("a transfer that was answered is lost")
	}
}

// TestLargeStepOnANode adds an index to a large database. The first time, the node is killed while
// the step is staged or folded, and what it has left is read from outside. The second time, the
// step runs through while another object of the shard is called.
func TestLargeStepOnANode(t *testing.T) {
	slowtest.Step(t, "large")
	n := startBooks(t)
	for range *stepMB {
		n.must("killed", "Fill", nil)
		n.must("timed", "Fill", nil)
	}
	t.Setenv(booksStep, `CREATE INDEX by_text ON entry (text)`)
	n.restart()
	rows := fmt.Sprint(*stepMB * 22000)
	check := func(key string) {
		t.Helper()
		if got := n.must(key, "Query", `SELECT count(*) || (SELECT * FROM pragma_quick_check)
			FROM entry INDEXED BY by_text WHERE text > ''`); got != rows+"ok" {
			t.Errorf("object %s: %s", key, got)
		}
	}
	operator := ops.New(n.cl, []string{n.Listen}, time.Minute)
	for _, moment := range []string{"staging", "folding"} {
		ctx, cancel := context.WithCancel(t.Context())
		called := make(chan error, 1)
		go func() { called <- n.cl.Object("Books", "killed").Call(ctx, "Query", "1", nil) }()
		for reached := false; !reached && len(called) == 0; time.Sleep(5 * time.Millisecond) {
			p, err := operator.Pages(t.Context(), ops.PagesRequest{Object: "Books/killed",
				From:  []byte{0xff},
				Bytes: 1})
			if err != nil {
				t.Fatal(err)
			}
			reached = len(p.Pages) > 0 && (moment == "staging" || p.Head[0]&4 != 0)
		}
		t.Logf("killed while %s: %v", moment, len(called) == 0)
		cancel()
		n.restart()
		o := cmdtest.Run(t, "sql", "Books/killed", "--server", n.Listen, "--timeout", "5m",
			`SELECT count(*) || 'ok' FROM entry`)
		if !strings.Contains(o.Stdout, rows+"ok") {
			t.Errorf("from outside: %+v", o)
		}
	}
	check("killed")

	n.restart()
	before, began := peakMiB(n.Node), time.Now()
	done := make(chan error, 1)
	go func() { _, err := n.call("timed", "Query", "1"); done <- err }()
	calls, longest := 0, time.Duration(0)
	for ; len(done) == 0; time.Sleep(10 * time.Millisecond) {
		at := time.Now()
		n.must("other", "Transfer", nil)
		calls, longest = calls+1, max(longest, time.Since(at))
	}
	t.Logf("the step: %v; the node: %v MiB before, %v MiB at most; another object: %d writes, the "+
		"longest %v", time.Since(began).Round(100*time.Millisecond), before, peakMiB(n.Node),
		calls, longest.Round(time.Millisecond))
	if err := <-done; err != nil || calls < 2 {
		t.Errorf("%v; another object has answered %d times", err, calls)
	}
	check("timed")

	t.Setenv(booksStep, `CREATE UNIQUE INDEX by_text ON entry (text)`)
	n.restart()
	n.must("timed", "Query", "1")
	if o := cmdtest.Run(t, "doctor", "--server", n.Listen); !strings.Contains(o.Stdout,
		"schema step 2 of class Books differs") {
		t.Errorf("doctor does not name the step that was changed: %+v", o)
	}
}

// TestMemoryOfDatabases sorts in many databases of a MB, and watches the node's metric.
func TestMemoryOfDatabases(t *testing.T) {
	budget := ((*sqlDatabases*256 + 999) / 1000) << 20
	n := startBooks(t, "--sql-memory", fmt.Sprint(budget>>20, "MiB"))
	for i := range *sqlDatabases {
		n.must(fmt.Sprint(i), "Fill", nil)
	}
	n.restart()
	before, most := peakMiB(n.Node), 0.0
	var m map[string]float64
	for i := range *sqlDatabases {
		n.must(fmt.Sprint(i), "Query", `SELECT length(group_concat(id)) FROM
			(SELECT id FROM entry ORDER BY text LIMIT -1 OFFSET 0)`)
		var err error
		if m, err = benchcmd.ReadMetrics(t.Context(), n.cl, n.Listen); err != nil {
			t.Fatal(err)
		}
		most = max(most, m["ringfence_sql_memory_bytes"])
	}
	t.Logf("budget %d MiB, at most %.1f MiB in use, %v open; the node: %v MiB before, %v MiB at "+
		"most, "+
		"of which Go has %.0f MiB", budget>>20, most/(1<<20), m["ringfence_sql_open_databases"],
		before,
		peakMiB(n.Node), m["go_memstats_sys_bytes"]/(1<<20))
	if most > float64(budget) || most < float64(budget)/2 {
		t.Errorf("%.0f bytes are in use", most)
	}
}
