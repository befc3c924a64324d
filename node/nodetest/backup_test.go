package nodetest_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
)

// journal keeps the number of its rows in a key, in the first row, and in the last key.
type journal struct {
	db *sqlite.DB
	s  *actor.Storage
}

func newJournal(ctx context.Context, s *actor.State) (*journal, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE line (n INTEGER PRIMARY KEY, rows, text BLOB)`)
	return &journal{db, s.Storage()}, err
}

// Add adds a row of the given size, and returns the number of rows.
func (j *journal) Add(ctx context.Context, size int) (int, error) {
	n, err := sqlite.One[int](ctx, j.db,
		`INSERT INTO line (text) VALUES (randomblob(?)) RETURNING n`, size)
	if err == nil {
		_, err = j.db.Exec(ctx, `UPDATE line SET rows = ? WHERE n = 1`, n)
	}
	return n, errors.Join(err, j.s.Put(ctx, "a", n), j.s.Put(ctx, "z", n))
}

// Pad stores a MiB between the first key and the last.
func (j *journal) Pad(ctx context.Context, n int) (bool, error) {
	return true, j.s.Put(ctx, fmt.Sprint("m", n), strings.Repeat("x", 1<<20))
}

// Check returns the number of rows, or an error if the journal is in a state that it never had.
func (j *journal) Check(ctx context.Context) (int, error) {
	a, _, errA := actor.Get[int](ctx, j.s, "a")
	z, _, errZ := actor.Get[int](ctx, j.s, "z")
	got, err := sqlite.One[string](ctx, j.db, `SELECT format('%d %d %s', count(*), max(rows),
		(SELECT * FROM pragma_integrity_check)) FROM line`)
	if err = errors.Join(err, errA, errZ); err == nil && (a != z || got != fmt.Sprint(a, a,
		" ok")) {
		err = fmt.Errorf("the keys say %d and %d, the database %s", a, z, got)
	}
	return a, err
}

// largeJournal returns a journal whose keys take two responses, and so does its database.
func largeJournal(t *testing.T, c *nodetest.Cluster) actor.Ref {
	t.Helper()
	j := c.Client().Object("Journal", "j")
	mustCall[int](t, j, "Add", 1)
	for i := range 5 {
		mustCall[bool](t, j, "Pad", i)
		mustCall[int](t, j, "Add", 1<<20)
	}
	return j
}

func exportAll(t *testing.T, c *ops.Client, o ops.ExportOptions) (lines []ops.Line) {
	t.Helper()
	for l, err := range c.Export(t.Context(), o) {
		if err == nil {
			l, err = ops.ParseLine(len(lines)+1, l.JSON)
		}
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, l)
	}
	return lines
}

// thenError returns the lines, and then err unless it is nil.
func thenError(lines []ops.Line, err error) iter.Seq2[ops.Line, error] {
	return func(yield func(ops.Line, error) bool) {
		for _, l := range lines {
			if !yield(l, nil) {
				return
			}
		}
		if err != nil {
			yield(ops.Line{}, err)
		}
	}
}

// TestExportIsOfOneMoment writes to a large object before each response. In the middle, its shard
// is handed over, or the node that reads it is killed.
func TestExportIsOfOneMoment(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class := actor.Define("Journal", newJournal)
		c, restored := nodetest.Start(t, 3, class), nodetest.Start(t, 1, class)
		c.Settle()
		j, servers := largeJournal(t, c), addresses(c)
		for _, fault := range slowtest.Pick([]string{"hand-over", "kill"},
			[]string{"hand-over", "pause", "kill"}) {
			requests, starts, want := 0, 0, 0
			busy := senderFunc(func(ctx context.Context, to, name string, body []byte) ([]byte,
				error) {
				if name != "export" {
					return c.Client().Request(ctx, to, name, body)
				}
				if requests++; requests == 2 {
					switch fault {
					case "hand-over":
						c.Move("Journal", "j")
					case "pause":
						time.Sleep(61 * time.Second)
					case "kill":
						c.Kill(c.Owner("Journal", "j"))
						time.Sleep(2 * time.Second)
					}
				}
				n := mustCall[int](t, j, "Add", 1, actor.Idempotent(fmt.Sprint(fault, requests)))
				if !bytes.Contains(body, []byte(`"view"`)) {
					starts, want = starts+1, n
				}
				return c.Client().Request(ctx, to, name, body)
			})
			lines := exportAll(t, ops.New(busy, servers, 2*time.Minute),
				ops.ExportOptions{Class: "Journal", Key: "j"})
			if (starts == 1) != (fault == "hand-over") || requests < 3 {
				t.Errorf("%s: %d starts in %d requests", fault, starts, requests)
			}
			n, err := operator(restored).Import(t.Context(), thenError(lines, nil),
				ops.ImportOptions{Existing: ops.Replace})
			if n.Objects != 1 || err != nil {
				t.Fatalf("%s: %+v, %v", fault, n, err)
			}
			if n := mustCall[int](t, restored.Client().Object("Journal", "j"), "Check",
				nil); n != want {
				t.Errorf("%s: %d rows, want %d", fault, n, want)
			}
		}
	})
}

// TestLongReadsOfBusyDatabase reads as `sql` does, and as a script that drops the view from an
// export's cursor.
func TestLongReadsOfBusyDatabase(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, actor.Define("Journal", newJournal))
		j, o := largeJournal(t, c), operator(c)
		first, err := o.Pages(t.Context(), ops.PagesRequest{Object: "Journal/j", Hold: true,
			Bytes: 1})
		if err != nil {
			t.Fatal(err)
		}
		mustCall[int](t, j, "Add", 1)
		next := ops.PagesRequest{Object: "Journal/j", From: first.Next, View: first.View, Bytes: 1}
		if p, err := o.Pages(t.Context(), next); err != nil || !bytes.Equal(p.Head, first.Head) {
			t.Errorf("the next pages are of another moment: %v", err)
		}
		other := next
		other.Object = "Journal/other"
		if _, err := o.Pages(t.Context(), other); transport.CodeOf(err) != transport.CodeGone {
			t.Errorf("another object in the same view: %v", err)
		}
		time.Sleep(61 * time.Second)
		if _, err := o.Pages(t.Context(), next); transport.CodeOf(err) != transport.CodeGone {
			t.Errorf("after a minute: %v", err)
		}

		body, _ := json.Marshal(ops.ExportRequest{
			After: ops.ExportCursor{Class: "Journal", Key: "j", From: "m3"}})
		_, err = c.Client().Request(t.Context(), c.Node(0).Addr(), "export", body)
		if transport.CodeOf(err) != transport.CodeGone {
			t.Errorf("an export continues without its view: %v", err)
		}
	})
}

// TestExportGoesOnAfterFailures has an object that cannot be exported, and then loses the majority.
func TestExportGoesOnAfterFailures(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter())
		c.Settle()
		const objects, shards = 40, 16
		for i := range objects {
			mustCall[int](t, c.Client().Object("Counter", fmt.Sprint(i)), "Increment", 1)
		}
		o := ops.New(c.Client(), addresses(c)[:1], 10*time.Second)
		if err := o.Change(t.Context(), ops.ChangeRequest{Object: "Counter/half",
			Line: []byte(`{"object":"Counter/half","next":"b","storage":[{"key":"a","value":1}]}`),
		}); err != nil {
			t.Fatal(err)
		}
		export := func(fromCopies bool) (lines, copied int, missing []string) {
			began := time.Now()
			for _, err := range o.Export(t.Context(), ops.ExportOptions{FromCopies: fromCopies,
				Progress: func(p ops.ExportProgress) { copied = p.Copied }}) {
				if m, ok := errors.AsType[*ops.Missing](err); ok {
					missing = append(missing, m.What())
				} else {
					lines++
					if err != nil {
						t.Fatal(err)
					}
				}
			}
			if took := time.Since(began); took > 15*time.Second {
				t.Errorf("it has waited for many shards: %v", took)
			}
			return lines, copied, missing
		}
		half := []string{"object Counter/half"}
		if lines, copied, missing := export(true); lines != objects || copied != 0 ||
			!slices.Equal(missing, half) {
			t.Errorf("with owners: %d lines, %d copies, missing %q", lines, copied, missing)
		}
		time.Sleep(time.Second) // until the copies have stored all
		c.Kill(1)
		c.Kill(2)
		time.Sleep(2 * time.Second)
		if lines, _, missing := export(false); lines != 0 || len(missing) != shards {
			t.Errorf("without owners: %d lines, missing %q", lines, missing)
		}
		if lines, copied, missing := export(true); lines != objects || copied != shards ||
			!slices.Equal(missing, half) {
			t.Errorf("from copies: %d lines, %d copies, missing %q", lines, copied, missing)
		}
	})
}

// renewal adds one to the counter with its key when its alarm fires.
type renewal struct{ s *actor.State }

func newRenewal(_ context.Context, s *actor.State) (*renewal, error) {
	return &renewal{s}, nil
}

func (s *renewal) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	return s.s.Object("Counter", s.s.ID().Key).Call(ctx, "Increment", 1, nil)
}

// TestImportHoldsAlarms imports overdue alarms that call objects of later lines. The import is
// interrupted, then meets an object that is not empty, and succeeds at last while the owner of its
// shards is killed.
func TestImportHoldsAlarms(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		classes := []actor.Class{stock.Counter(), actor.Define("Renewal", newRenewal)}
		source, c := nodetest.Start(t, 1, classes...), nodetest.Start(t, 3, classes...)
		c.Settle()
		const objects = 100
		var lines []ops.Line
		for i := range objects {
			l, err := ops.ParseLine(i, fmt.Appendf(nil,
				`{"object":"Renewal/%d","alarm":{"at":"1999-01-01T00:00:00Z"},"storage":[]}`, i))
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, l)
			mustCall[int](t, source.Client().Object("Counter", fmt.Sprint(i)), "Increment", 1000)
		}
		mustCall[int](t, source.Client().Object("Counter", "taken"), "Increment", 1)
		lines = append(lines, exportAll(t, operator(source), ops.ExportOptions{})...)
		mustCall[int](t, c.Client().Object("Counter", "taken"), "Increment", 2)
		o := operator(c)
		counters := func(when string, want int) {
			t.Helper()
			time.Sleep(10 * time.Second)
			for i := range objects {
				if n := mustCall[int](t, c.Client().Object("Counter", fmt.Sprint(i)), "Get",
					nil); n != want {
					t.Fatalf("%s: counter %d has %d, want %d", when, i, n, want)
				}
			}
		}

		n, err := o.Import(t.Context(), thenError(lines[:objects], io.ErrUnexpectedEOF),
			ops.ImportOptions{})
		if !errors.Is(err, io.ErrUnexpectedEOF) || n.Objects != objects || n.Held != objects {
			t.Fatalf("%+v, %v", n, err)
		}
		counters("interrupted", 0)
		if i, err := o.Inspect(t.Context(), "Renewal/0"); err != nil || !i.AlarmHeld {
			t.Errorf("%+v, %v", i, err)
		}
		held := exportAll(t, o, ops.ExportOptions{Class: "Renewal", Key: "0"})
		if !bytes.Equal(held[0].JSON, lines[0].JSON) {
			t.Errorf("the export of a held alarm: %s", held[0].JSON)
		}

		var failed []string
		n, err = o.Import(t.Context(), thenError(lines, nil), ops.ImportOptions{
			Failed: func(_ int, object string, _ error) { failed = append(failed, object) }})
		if err != nil || n.Objects != 2*objects || !slices.Equal(failed,
			[]string{"Counter/taken"}) {
			t.Fatalf("%+v, %q, %v", n, failed, err)
		}
		counters("with an object that is not empty", 1000)

		halfway, done := make(chan struct{}), make(chan struct{})
		signal := sync.OnceFunc(func() { close(halfway) })
		go func() {
			defer close(done)
			n, err = o.Import(t.Context(), thenError(lines, nil),
				ops.ImportOptions{Existing: ops.Skip,
					Progress: func(n ops.Imported) {
						if n.Objects > objects/2 {
							signal()
						}
					}})
		}()
		<-halfway
		c.Kill(0)
		<-done
		if err != nil || n.Objects != 2*objects || n.Skipped != 1 || n.Held != 0 {
			t.Fatalf("%+v, %v", n, err)
		}
		counters("at last", 1001)
		if n := mustCall[int](t, c.Client().Object("Counter", "taken"), "Get", nil); n != 2 {
			t.Errorf("the object that was skipped has %d", n)
		}
	})
}

// TestReplaceHoldsLiveAlarms lets the alarms of a cluster fall due while an import replaces their
// objects and those that they call.
func TestReplaceHoldsLiveAlarms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, stock.Counter(), actor.Define("Renewal", newRenewal))
		o := operator(c)
		counter, _ := ops.ParseLine(1, []byte(`{"object":"Counter/a","storage":[]}`))
		renewal, _ := ops.ParseLine(2, fmt.Appendf(nil, `{"object":"Renewal/a","alarm":{"at":%q}}`,
			time.Now().Add(time.Minute).Format(time.RFC3339)))
		file := thenError([]ops.Line{counter, renewal}, nil)
		_, err := o.Import(t.Context(), file, ops.ImportOptions{})
		if err = cmp.Or(err, o.Pause(t.Context(), file, nil)); err != nil {
			t.Fatal(err)
		}
		awaits := func(want string) {
			t.Helper()
			if got, err := o.Checkup(t.Context()); err != nil || got.AwaitsImport != want {
				t.Errorf("%+v, %v; want %q", got, err, want)
			}
		}
		awaits("Renewal/a")
		_, err = o.Import(t.Context(), func(yield func(ops.Line, error) bool) {
			yield(counter, nil)
			time.Sleep(2 * time.Minute)
			yield(renewal, nil)
		}, ops.ImportOptions{Existing: ops.Replace})
		time.Sleep(time.Minute)
		if n := mustCall[int](t, c.Client().Object("Counter", "a"), "Get", nil); n != 1 ||
			err != nil {
			t.Errorf("the alarm has counted %d times: %v", n, err)
		}
		awaits("")
	})
}
