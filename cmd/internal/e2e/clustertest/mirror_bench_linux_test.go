package clustertest

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/mirror"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

func mustDo(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newBackup returns a cluster without nodes, and the directory of its backup.
func newBackup(b testing.TB, shards int) (*backuptest.Cluster, string) {
	url := b.TempDir()
	files, err := bucket.Open(url)
	mustDo(b, err)
	return backuptest.New(b, files, 1, shards), url
}

// makeTickets returns the pages of a database with so many rows of 200 bytes.
func makeTickets(b *testing.B, rows int) (pages []actor.Entry) {
	path := filepath.Join(b.TempDir(), "db")
	db, err := pagefile.OpenLocal(b.Context(), path)
	mustDo(b, err)
	mustDo(b, db.Run(fmt.Sprintf(`CREATE TABLE ticket (id INTEGER PRIMARY KEY, agent, title);
		WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT %d)
		INSERT INTO ticket SELECT i, i %% 7, hex(randomblob(95)) FROM c`, rows)))
	_, err = db.Finish()
	mustDo(b, err)
	mustDo(b, db.Close())

	file, err := os.ReadFile(path)
	mustDo(b, err)
	for page, err := range pagefile.Split(bytes.NewReader(file), int64(len(file)), false) {
		mustDo(b, err)
		pages = append(pages, page)
	}
	return pages
}

func putBoard(c *backuptest.Cluster, board int, pages []actor.Entry) {
	key := strconv.Itoa(board)
	var ws []shard.Write
	for _, p := range pages {
		ws = append(ws, shard.Write{Key: shard.AppendPageKey(nil, "Board", key, p.Key), Value: p.Raw()})
	}
	c.Commit("Board", key, ws...)
}

// mirrorProcess is the command with --follow --json.
type mirrorProcess struct {
	*os.Process
	rounds *json.Decoder
}

func startMirror(b *testing.B, url string) mirrorProcess {
	c := cmdtest.Command(b.Context(), "mirror", "--from", url, "--out",
		filepath.Join(b.TempDir(), "all.db"), "--follow", "--json")
	out, err := c.StdoutPipe()
	mustDo(b, err)
	mustDo(b, c.Start())
	b.Cleanup(func() { _ = c.Wait() }) // the context has killed it
	return mirrorProcess{c.Process, json.NewDecoder(out)}
}

// readCPU returns the CPU time of the process.
func (p mirrorProcess) readCPU(b *testing.B) time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Pid))
	mustDo(b, err)
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

func (p mirrorProcess) reportFirstRound(b *testing.B) {
	var r mirror.Result
	mustDo(b, p.rounds.Decode(&r))
	b.ReportMetric(r.Seconds, "first-s")
	b.ReportMetric(float64(peakOf(p.Process)>>10), "first-MiB")
}

// BenchmarkMirrorLarge is the first run over 1 GB in 1,000 databases.
func BenchmarkMirrorLarge(b *testing.B) {
	c, url := newBackup(b, 64)
	kinds := [][]actor.Entry{makeTickets(b, 5000), makeTickets(b, 5000), makeTickets(b, 5000)}
	for board := range 1000 {
		putBoard(c, board, kinds[board%len(kinds)])
	}
	c.StorePoint()
	startMirror(b, url).reportFirstRound(b)
}

// BenchmarkMirrorFollows changes 100 databases of ten rows in each second. The lag is the highest
// age that the file reaches, just before a round replaces its restore point.
func BenchmarkMirrorFollows(b *testing.B) {
	for _, boards := range []int{1000, 100_000} {
		b.Run(fmt.Sprint(boards), func(b *testing.B) {
			c, url := newBackup(b, 64)
			pages := makeTickets(b, 10)
			for board := range boards {
				putBoard(c, board, pages)
			}
			c.StorePoint()
			p := startMirror(b, url)
			p.reportFirstRound(b)

			rounds := make(chan mirror.Result, 16)
			go func() {
				defer close(rounds)
				for r := (mirror.Result{}); p.rounds.Decode(&r) == nil; r = (mirror.Result{}) {
					rounds <- r
				}
			}()
			measureRounds(b, p, rounds, func() {
				for range 200 {
					putBoard(c, rand.N(boards), pages)
				}
				c.StorePoint()
			})
		})
	}
}

// measureRounds calls change every two seconds. The first two rounds only catch up.
func measureRounds(b *testing.B, p mirrorProcess, rounds <-chan mirror.Result, change func()) {
	var began, last time.Time
	var cpu, lag time.Duration
	var objects int64
	tick := time.Tick(2 * time.Second)
	for n := 0; n < 5; {
		select {
		case <-tick:
			change()
		case r, ok := <-rounds:
			if !ok {
				b.Fatal("the command has ended")
			}
			if n++; n == 2 {
				began, cpu = time.Now(), p.readCPU(b)
			} else if n > 2 {
				lag = max(lag, r.Time.Add(time.Duration(r.Lag*float64(time.Second))).Sub(last))
				objects += r.Objects
			}
			last = r.Time
		}
	}

	cpu = p.readCPU(b) - cpu
	b.ReportMetric(lag.Seconds(), "lag-s")
	b.ReportMetric(cpu.Seconds()/time.Since(began).Seconds(), "cores")
	b.ReportMetric(float64(cpu.Microseconds())/float64(objects), "µs/object")
}

var mirrorBinary = flag.String("mirror.binary", "",
	"another program for BenchmarkMirrorOneRow to measure, such as that of an earlier release")

// BenchmarkMirrorOneRow changes one row beside many of 200 bytes, in another table and in theirs.
// It counts all that one run of the command writes: the file, its log, and the state.
func BenchmarkMirrorOneRow(b *testing.B) {
	for _, rows := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(rows), func(b *testing.B) {
			c, url := newBackup(b, 1)
			change := openBoard(b, c)
			args := []string{"mirror", "--from", url, "--out", filepath.Join(b.TempDir(), "all.db")}
			run := func() *os.ProcessState {
				p := cmdtest.Command(b.Context(), args...)
				if *mirrorBinary != "" {
					p = exec.CommandContext(b.Context(), *mirrorBinary, args...)
				}
				mustDo(b, p.Run())
				return p.ProcessState
			}
			measure := func(name, script string) {
				change(script)
				p := run()
				b.ReportMetric((p.UserTime() + p.SystemTime()).Seconds(), name+"-cpu-s")
				b.ReportMetric(float64(p.SysUsage().(*syscall.Rusage).Oublock)*512/1e6, name+"-MB")
			}

			measure("first", fmt.Sprintf(`CREATE TABLE setting AS SELECT 0 AS n;
				CREATE TABLE ticket (id INTEGER PRIMARY KEY, agent, title);
				WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT %d)
				INSERT INTO ticket SELECT i, i %% 7, hex(randomblob(95)) FROM c`, rows))
			run() // the state flushes the log of the first run
			measure("other", `UPDATE setting SET n = 1`)
			measure("same", `UPDATE ticket SET agent = 9 WHERE id = 5000`)
		})
	}
}

// openBoard returns a function that runs a script in one database, and backs up the changed pages.
func openBoard(b *testing.B, c *backuptest.Cluster) func(script string) {
	path := filepath.Join(b.TempDir(), "db")
	return func(script string) {
		db, err := sqlite3.Open(path)
		mustDo(b, err)
		mustDo(b, db.Exec(script))
		mustDo(b, db.Close())
		file, err := os.ReadFile(path)
		mustDo(b, err)

		for page, err := range pagefile.Split(bytes.NewReader(file), int64(len(file)), false) {
			mustDo(b, err)
			key := shard.AppendPageKey(nil, "Board", "0", page.Key)
			if !bytes.Equal(c.States[0][string(key)], hosting.SharedBytes(page.Value)) {
				putBoard(c, 0, []actor.Entry{page})
			}
		}
		c.StorePoint()
	}
}
