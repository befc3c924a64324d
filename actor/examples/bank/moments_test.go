//go:build slow

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var (
	momentCount = flag.Int("moments.count", 6, "how many moments TestMomentsAddUp restores")
	hangTime    = flag.Duration("moments.hang", 5*time.Second, "how long its bucket hangs")
)

const (
	accounts = 12
	journals = 5
	capital  = 1 << 40 // of each account
)

// Journal has numbered rows, an index, and a count that a trigger keeps.
type Journal struct{ db *sqlite.DB }

func newJournal(ctx context.Context, s *actor.State) (*Journal, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE entry (n INTEGER PRIMARY KEY, text TEXT);
		CREATE INDEX by_text ON entry (text);
		CREATE TABLE total (rows INTEGER); INSERT INTO total VALUES (0);
		CREATE TRIGGER counts AFTER INSERT ON entry BEGIN UPDATE total SET rows = rows + 1; END`)
	return &Journal{db}, err
}

func (j *Journal) Append(ctx context.Context, n int64) error {
	_, err := j.db.Exec(ctx, `INSERT OR IGNORE INTO entry VALUES (?, hex(randomblob(200)))`, n)
	return err
}

// Audit returns what SQLite says of the database, the rows by both counts, and the highest number.
func (j *Journal) Audit(ctx context.Context) (string, error) {
	return sqlite.One[string](ctx, j.db, `SELECT concat_ws(' ',
		(SELECT group_concat(integrity_check) FROM pragma_integrity_check),
		(SELECT rows FROM total), count(*), coalesce(max(n), 0)) FROM entry`)
}

// load has one caller for each account, and one for all journals. The n-th transfer of an account
// is one of n cents, so each can be found. Row n goes to journal n % journals, and only after row
// n-1 is acknowledged: that is its cause.
type load struct {
	cl             *client.Client
	begun, acked   [accounts + 1]atomic.Int64 // by caller: the last number
	failed         sync.Map                   // the transfers that may not have run
	calls, slowest atomic.Int64
}

type transfer struct{ from, cents int64 }

func (l *load) run(ctx context.Context, caller int64) {
	pace := time.Tick(10 * time.Millisecond) // leaves CPU time for the nodes' recovery
	for n := int64(1); ctx.Err() == nil; <-pace {
		l.begun[caller].Store(n)
		once, cancel := context.WithTimeout(ctx, 5*time.Second)
		began := time.Now()
		var err error
		if caller == accounts {
			err = l.cl.Object("Journal", fmt.Sprint(n%journals)).Call(once, "Append", n, nil)
		} else {
			to := fmt.Sprint((caller + 1 + n%(accounts-1)) % accounts)
			err = l.cl.Object("Account", fmt.Sprint(caller)).Call(once, "Send", Transfer{to, n},
				nil)
		}
		cancel()
		if took := int64(time.Since(began)); took > l.slowest.Load() {
			l.slowest.Store(took)
		}
		switch {
		case err == nil:
			l.acked[caller].Store(n)
			l.calls.Add(1)
		case caller == accounts:
			continue // the same row again
		default:
			l.failed.Store(transfer{caller, n}, true)
		}
		n++
	}
}

// more waits until each caller is 50 calls further.
func (l *load) more(t *testing.T, when string) {
	t.Helper()
	var goals [accounts + 1]int64
	for i := range goals {
		goals[i] = l.begun[i].Load() + 50
	}
	for i, goal := range goals {
		eventually(t, "calls succeed "+when, func() bool { return l.acked[i].Load() >= goal })
	}
}

// moment is a moment's name, and for each caller the numbers between which it must end.
type moment struct {
	name, when  string
	least, most [accounts + 1]int64
}

func (l *load) moment(t *testing.T, when string, through *process) moment {
	m, began := moment{when: when}, time.Now()
	for i := range m.least {
		m.least[i] = l.acked[i].Load()
	}
	m.name = command(t, "backup", "now", "--server", through.listen, "--timeout", "3m")
	for i := range m.most {
		m.most[i] = l.begun[i].Load()
	}
	t.Logf("moment %s, %s: after %v", m.name, when, time.Since(began).Round(time.Millisecond))
	return m
}

// TestMomentsAddUp takes moments under load while nodes are killed, cut off and stopped, and after
// the bucket has hung. It restores each into a cluster with another number of shards.
func TestMomentsAddUp(t *testing.T) {
	slowtest.Step(t, "s3")
	server, ok := strings.CutPrefix(os.Getenv("RINGFENCE_TEST_S3"), "http://")
	if !ok {
		t.Skip("needs an S3 server: .ci/run s3")
	}
	bucket := newProxy(t, server)
	url := "s3://test/" + rand.Text() + "?region=us-east-1&endpoint=" + bucket.addr
	nodes := []*process{newProcess(t, t.TempDir()), newProcess(t, t.TempDir()),
		newProcess(t, t.TempDir())}
	for i, p := range nodes {
		p.args = append(p.args, "--backup", url, "--backup-key-file", "none")
		p.args = append(p.args, "--shards", "16", "--bootstrap-expect", "3",
			"--join", nodes[(i+1)%3].gossip+","+nodes[(i+2)%3].gossip)
		p.start(t)
	}
	l := &load{cl: dial(t, nodes...)}
	for i := range accounts {
		eventually(t, "the accounts are opened", func() bool {
			return l.cl.Object("Account", fmt.Sprint(i)).Call(t.Context(), "Deposit",
				int64(capital), nil, actor.Idempotent("capital")) == nil
		})
	}
	ctx, stop := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer stop()
	for caller := range int64(accounts + 1) {
		callers.Go(func() { l.run(ctx, caller) })
	}

	l.moment(t, "once the shards have their first bases", nodes[0])
	var moments []moment
	for round := range *momentCount {
		l.more(t, "with all nodes")
		if round == *momentCount/2 {
			l.hang(t, bucket, nodes[0])
			moments = append(moments, l.moment(t, "after the bucket hung", nodes[0]))
		} else {
			moments = append(moments, l.fault(t, round, nodes))
		}
	}
	stop()
	callers.Wait()
	for _, p := range nodes {
		p.stop(os.Kill)
	}
	t.Logf("%d calls were acknowledged\n%s\n%s", l.calls.Load(), command(t, "backup", "list", url),
		command(t, "backup", "verify", url))
	var list struct{ Clusters []struct{ Spans []any } }
	must(t, json.Unmarshal([]byte(command(t, "backup", "list", url, "--json")), &list))
	if spans := list.Clusters[0].Spans; len(spans) != 1 {
		t.Errorf("the backup has gaps, though the nodes had room for the log: %v", spans)
	}
	for i, m := range moments {
		t.Run(m.name, func(t *testing.T) { l.restore(t, url, m, []int{1, 5, 7, 23}[i%4]) })
	}
}

// hang stops the bucket for a while. Calls must go on, and the backup's age must show it.
func (l *load) hang(t *testing.T, bucket *proxy, p *process) {
	bucket.gate.Lock()
	defer bucket.gate.Unlock()
	calls, began := l.calls.Load(), time.Now()
	l.slowest.Store(0)
	for time.Since(began) < *hangTime {
		l.more(t, "while the bucket hangs")
	}
	t.Logf("the bucket has hung for %v: %d calls, of which the slowest took %v",
		time.Since(began).Round(time.Second),
		l.calls.Load()-calls, time.Duration(l.slowest.Load()).Round(time.Millisecond))
	eventually(t, "the status shows the age", func() bool {
		s, err := ops.At(l.cl, p.listen).Status(t.Context())
		return err == nil && s.Backup.AgeSeconds >= hangTime.Seconds()
	})
	if h, err := ops.At(l.cl, p.listen).Health(t.Context()); err == nil {
		t.Logf("doctor: %+v", h.Findings)
	}
}

// fault harms a node, in every other round that of the writer, and takes a moment at once.
func (l *load) fault(t *testing.T, round int, nodes []*process) moment {
	i := 0
	eventually(t, "a node writes the backup", func() bool {
		i = (i + 1) % 3
		c, err := ops.At(l.cl, nodes[i].listen).Checkup(t.Context())
		return err == nil && c.Backup.Writer
	})
	victim, other := nodes[(i+round%2)%3], nodes[(i+2)%3]
	who := []string{"the writer", "another node"}[round%2]
	var m moment
	switch round % 3 {
	case 0:
		victim.stop(os.Kill)
		m = l.moment(t, who+" was killed", other)
		victim.start(t)
	case 1: // it still reaches the bucket
		fmt.Fprintln(victim.control, "cut")
		m = l.moment(t, who+" is cut off", other)
		l.more(t, "while a node is cut off")
		fmt.Fprintln(victim.control, "heal")
	case 2:
		must(t, victim.cmd.Process.Signal(syscall.SIGTERM))
		m = l.moment(t, who+" hands over", other)
		must(t, victim.cmd.Wait())
		victim.start(t)
	}
	awaitHealthy(t, l.cl, nodes)
	return m
}

func (l *load) restore(t *testing.T, url string, m moment, shards int) {
	data := t.TempDir()
	command(t, "restore", "--data", data, "--from", url, "--at", m.name, "--no-alarms", "--yes",
		"--shards", strconv.Itoa(shards), "--timing", "slow")
	p := newProcess(t, data)
	p.start(t)
	cl := dial(t, p)
	transfers, underWay := l.checkAccounts(t, m, command(t, "export", "Account", "--server",
		p.listen))
	var rows, last int64
	for i := range journals {
		audit, err := actor.Call[string](t.Context(), cl.Object("Journal", fmt.Sprint(i)),
			"Audit", nil)
		must(t, err)
		var total, count, highest int64
		if _, err := fmt.Sscanf(audit, "ok %d %d %d", &total, &count, &highest); err != nil ||
			total != count {
			t.Errorf("the database of journal %d is unsound: %s", i, audit)
		}
		rows, last = rows+count, max(last, highest)
	}
	if rows != last || last < m.least[accounts] || last > m.most[accounts] {
		t.Errorf("the journals have %d rows up to number %d; want all, up to one from %d to %d",
			rows, last, m.least[accounts], m.most[accounts])
	}
	t.Logf("%s; %d shards: %d transfers, %d of them under way; %d rows", m.when, shards, transfers,
		underWay, rows)
}

// checkAccounts checks an export of the accounts. It returns how many transfers were sent, and how
// many of them have not arrived.
func (l *load) checkAccounts(t *testing.T, m moment, export string) (transfers, underWay int) {
	var money int64
	var sent [accounts]int64
	arrived, left := map[transfer]bool{}, map[transfer]bool{}
	for line := range strings.Lines(export) {
		var o struct {
			Object  string
			Storage []struct {
				Key   string
				Value json.RawMessage
			}
		}
		must(t, json.Unmarshal([]byte(line), &o))
		me, err := strconv.ParseInt(strings.TrimPrefix(o.Object, "Account/"), 10, 64)
		must(t, err)
		for _, e := range o.Storage {
			n, _ := strconv.ParseInt(string(e.Value), 10, 64) // all but a payment are numbers
			switch part := strings.Split(e.Key, "/"); part[0] {
			case "balance":
				money += n
			case "sent":
				sent[me] = n
			case "in":
				from, err := strconv.ParseInt(part[1], 10, 64)
				must(t, err)
				arrived[transfer{from, n}] = true
			case "out":
				var p Payment
				must(t, json.Unmarshal(e.Value, &p))
				left[transfer{me, p.Cents}] = true
			}
		}
	}
	for x := range left {
		if !arrived[x] {
			money, underWay, arrived[x] = money+x.cents, underWay+1, true
		}
	}
	if money != accounts*capital {
		t.Errorf("the money is off by %d cents", money-accounts*capital)
	}
	var found [accounts]int64
	for x := range arrived {
		found[x.from]++
		if x.cents > m.most[x.from] {
			t.Errorf("%+v was made after the moment", x)
		}
	}
	if found != sent {
		t.Errorf("the accounts have sent %v transfers, and %v are found", sent, found)
	}
	for from := range int64(accounts) {
		for x := (transfer{from, 1}); x.cents <= m.least[from]; x.cents++ {
			if _, failed := l.failed.Load(x); !failed && !arrived[x] {
				t.Fatalf("%+v was acknowledged before the moment, and is lost", x)
			}
		}
	}
	return len(arrived), underWay
}
