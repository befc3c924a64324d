package clustertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// Till is an account that pays by messages. It may be overdrawn, so all money together is 0.
type Till struct{ s *actor.State }

func newTill(_ context.Context, s *actor.State) (*Till, error) { return &Till{s}, nil }

type payment struct {
	To     string
	Amount int
}

func (a *Till) Pay(ctx context.Context, p payment) error {
	return errors.Join(a.Deposit(ctx, -p.Amount),
		a.s.Send(ctx, actor.ID{Class: "Till", Key: p.To}, "Deposit", p.Amount))
}

func (a *Till) Deposit(ctx context.Context, amount int) error {
	n, _, err := actor.Get[int](ctx, a.s.Storage(), "balance")
	return errors.Join(err, a.s.Storage().Put(ctx, "balance", n+amount))
}

// keepPaying makes random payments among tills until stop is called.
func keepPaying(t *testing.T, servers []string, tills int) (stop func()) {
	cl, err := client.Dial(t.Context(), servers, nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for seed := range uint64(4) {
		wg.Go(func() {
			for r := rand.New(rand.NewPCG(seed, 1)); ctx.Err() == nil; {
				// A payment that fails has happened or not, and either keeps the total.
				_, _ = actor.Call[any](ctx, cl.Object("Till", strconv.Itoa(r.IntN(tills))), "Pay",
					payment{strconv.Itoa(r.IntN(tills)), 1 + r.IntN(100)})
			}
		})
	}
	stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		cl.Close()
	})
	t.Cleanup(stop)
	return stop
}

// TestMirrorOfABank reads the file all the time, while nodes are killed under load.
func TestMirrorOfABank(t *testing.T) {
	slowtest.Only(t)
	url, out := t.TempDir(), filepath.Join(t.TempDir(), "all.db")
	nodes := cmdtest.StartNodes(t, 3, "--shards", "8", "--backup", url, "--backup-every", "200ms")
	servers := []string{nodes[0].Listen, nodes[1].Listen, nodes[2].Listen}
	keepPaying(t, servers, 1000)
	cmdtest.Run(t, "call", "Till/0", "Deposit", "0", "--server", servers[0]).Want(t, 0)
	cmdtest.Run(t, "backup", "now", "--server", servers[0]).Want(t, 0)
	cmdtest.Start(t, cmdtest.Command(t.Context(), "mirror", "--from", url, "--out", out, "--follow",
		"--every", "100ms"), t.Output())

	rounds, inFlight := map[string]bool{}, 0
	watch := func(more int) {
		goal := len(rounds) + more
		cmdtest.EventuallyWithin(t, cmdtest.Patience, "further rounds", func() bool {
			for _, row := range queryFile(t, out, `SELECT round, (SELECT count(*) FROM _messages),
				(SELECT sum(value) FROM "Till._storage") + (SELECT total(argument) FROM _messages)
				FROM _mirror`) {
				if row[2] != "0.0" {
					t.Fatalf("in round %s, with %s messages, the total is %s", row[0], row[1], row[2])
				}
				if !rounds[row[0]] && row[1] != "0" {
					inFlight++
				}
				rounds[row[0]] = true
			}
			return len(rounds) >= goal
		})
	}
	for i := range slowtest.Pick(3, 12) {
		watch(5)
		nodes[i%3].Kill(t)
		watch(5)
		nodes[i%3].Start(t)
		nodes[i%3].WaitServing(t)
	}
	t.Logf("%d states, %d of them with messages in flight", len(rounds), inFlight)
	if inFlight == 0 {
		t.Error("no state had a message")
	}
}

// Shelf runs any statement, and stores any key.
type Shelf struct {
	s  *actor.State
	db *sqlite.DB
}

func newShelf(ctx context.Context, s *actor.State) (*Shelf, error) {
	db, err := sqlite.Open(ctx, s)
	return &Shelf{s, db}, err
}

func (s *Shelf) Exec(ctx context.Context, statement string) error {
	if _, err := s.db.Exec(ctx, `CREATE TABLE IF NOT EXISTS t (a, b)`); err != nil {
		return err
	}
	_, err := s.db.Exec(ctx, statement)
	return err
}

// Put stores so many KiB under a key, in pieces. A large number makes a large event.
func (s *Shelf) Put(ctx context.Context, kib int) (err error) {
	for i := 0; i <= kib/1000 && err == nil; i++ {
		err = s.s.Storage().Put(ctx, fmt.Sprint(kib%7, "/", i), strings.Repeat("x", min(kib, 1000)<<10))
	}
	return err
}

func (s *Shelf) Drop(ctx context.Context, n int) error {
	_, err := s.s.Storage().Delete(ctx, fmt.Sprint(n%7, "/0"))
	return err
}

func (s *Shelf) Clear(ctx context.Context) error { return s.s.Storage().DeleteAll(ctx) }

const shelves = 6

// TestMirrorEqualsARestore changes objects in all ways, kills the command again and again, and
// takes the bucket away until the backup has a gap.
func TestMirrorEqualsARestore(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	dir := t.TempDir()
	url, out := filepath.Join(dir, "backup"), filepath.Join(dir, "all.db")
	node := cmdtest.StartNodes(t, 1, "--shards", "4", "--timing", "slow", "--backup", url,
		"--backup-every", "100ms")[0]
	run := func(args ...string) string {
		t.Helper()
		o := cmdtest.Run(t, append(args, "--server", node.Listen, "--timeout", "55s")...)
		o.Want(t, 0)
		return strings.TrimSpace(o.Stdout)
	}
	cl, err := client.Dial(t.Context(), []string{node.Listen}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	call := func(key, method string, arg any) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), cmdtest.Patience)
		defer cancel()
		_, err := actor.Call[any](ctx, cl.Object("Shelf", key), method, arg)
		if err != nil && !strings.Contains(err.Error(), "duplicate column") {
			t.Fatalf("%s %v: %v", method, arg, err)
		}
	}

	r := rand.New(rand.NewPCG(107, 1))
	for i := range shelves {
		call(strconv.Itoa(i), "Exec", `INSERT INTO t VALUES (0, 'first')`)
	}
	early, exported := run("backup", "now"), filepath.Join(dir, "export.jsonl")
	run("export", "--out", exported)
	change := func() {
		key := strconv.Itoa(r.IntN(shelves))
		switch r.IntN(40) {
		case 0:
			run("rewind", "Shelf/"+key, "--at", early, "--yes")
		case 1:
			run("import", exported, "--replace")
		case 2, 3:
			call(key, "Clear", nil)
		case 4:
			call(key, "Put", 12_000)
		case 5, 6, 7:
			call(key, "Exec", fmt.Sprintf(`ALTER TABLE t ADD COLUMN c%d DEFAULT 1.5`, r.IntN(3)))
		default:
			call(key, []string{"Put", "Drop"}[r.IntN(2)], r.IntN(20))
			call(key, "Exec", []string{
				`INSERT INTO t (a, b) SELECT random() % 99, hex(randomblob(value)) FROM generate_series(1, 40)`,
				`UPDATE t SET b = a WHERE a % 3 = 0`, `DELETE FROM t WHERE a % 2 = 0`}[r.IntN(3)])
		}
	}

	const kills = 50
	args := []string{"mirror", "--from", url, "--out", out}
	for i := range kills {
		p := cmdtest.Start(t,
			cmdtest.Command(t.Context(), append(args, "--follow", "--every", "10ms")...), nil)
		for range 1 + r.IntN(8) {
			change()
		}
		if i%5 == 0 {
			p.AwaitLine(t, "is at restore point") // or a busy machine would kill each at its start
		}
		p.Kill(t)

		if i == kills/2 {
			tearGap(t, url, node, func() { call("0", "Put", 12_000) })
		}
		if i%slowtest.Pick(25, 5) == 4 {
			compareMirror(t, url, out)
		}
	}
	run("backup", "now")
	cmdtest.Run(t, args...).Want(t, 0)
	compareMirror(t, url, out)
}

// tearGap takes the directory of a backup away, and writes until a node has dropped its log.
func tearGap(t *testing.T, url string, node *cmdtest.Node, writeMuch func()) {
	t.Helper()
	if err := errors.Join(os.Rename(url, url+".away"), os.WriteFile(url, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for range 12 {
		writeMuch()
	}
	if err := errors.Join(os.Remove(url), os.Rename(url+".away", url)); err != nil {
		t.Fatal(err)
	}
	if !node.Err.Wait(time.After(cmdtest.Patience), node.Ended, "the backup has a gap") {
		t.Fatal("the backup has no gap")
	}
}

// compareMirror compares a file with what sql and storage return from a restore of its bookmark.
func compareMirror(t *testing.T, url, out string) {
	t.Helper()
	bookmark, dir := queryFile(t, out, `SELECT bookmark FROM _mirror`)[0][0], t.TempDir()
	cmdtest.Run(t, "restore", "--data", dir, "--from", url, "--at", bookmark, "--yes").Want(t, 0)
	node := cmdtest.StartNodes(t, 1, "--data", dir, "--shards", "4", "--timing", "slow")[0]
	defer node.Kill(t)

	for i := range shelves {
		object := fmt.Sprint("Shelf/", i)
		ask := func(args ...string) cmdtest.Outcome {
			return cmdtest.Run(t, append(args, "--json", "--server", node.Listen, "--timeout", "55s")...)
		}
		if o := ask("inspect", object); strings.Contains(o.Stdout, `"closed"`) ||
			strings.Contains(o.Stdout, `"unfinished"`) {
			continue // it keeps earlier rows
		}

		var stored struct{ Storage []struct{ Key, Value string } }
		ask("storage", object).Decode(t, &stored)
		var want, got []string
		for _, e := range stored.Storage {
			want = append(want, fmt.Sprint([]string{e.Key, e.Value}))
		}
		for _, row := range queryFile(t, out, fmt.Sprintf(
			`SELECT key, value ->> '$' FROM "Shelf._storage" WHERE _object = '%d'`, i)) {
			got = append(got, fmt.Sprint(row))
		}

		var rows []map[string]any
		if o := ask("sql", object, "SELECT * FROM t"); o.Code == 0 {
			o.Decode(t, &rows)
		}
		for _, row := range rows {
			want = append(want, fmt.Sprint(row))
		}
		got = append(got, readShelfRows(t, out, i)...)

		slices.Sort(want)
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("at %s, %s has %d keys and rows in the mirror, and %d in a restore:\n%.2000q\n%.2000q",
				bookmark, object, len(got), len(want), got, want)
		}
	}
}

// readShelfRows returns the rows of a shelf without the columns that it lacks.
func readShelfRows(t *testing.T, out string, shelf int) (rows []string) {
	pairs := queryFile(t, out, `SELECT group_concat(quote(name) || ', ' || name) FROM _columns
		WHERE table_name = 'Shelf.t'`)[0][0]
	for _, row := range queryFile(t, out, fmt.Sprintf(
		`SELECT json_patch('{}', json_object(%s)) FROM "Shelf.t" WHERE _object = '%d'`, pairs, shelf)) {
		var values map[string]any
		if err := json.Unmarshal([]byte(row[0]), &values); err != nil {
			t.Fatal(err)
		}
		rows = append(rows, fmt.Sprint(values))
	}
	return rows
}
