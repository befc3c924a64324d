package nodetest_test

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// markedProject has objects that keep a text both in a key and in a table.
func markedProject(version int) *deploy.Upload {
	u := roomProject(version, "")
	u.Code = fmt.Appendf(nil, `import { DurableObject } from "cloudflare:workers" // %d
		export class Room extends DurableObject {
			constructor(ctx, env) {
				super(ctx, env)
				this.s = ctx.storage
				this.s.sql.exec("CREATE TABLE IF NOT EXISTS t (x)")
				this.first = this.get()
			}
			get() {
				const text = this.s.kv.get("text") ?? ""
				const rows = this.s.sql.exec("SELECT x FROM t").toArray().map((r) => r.x).join("")
				return rows === text ? text : text + " but " + rows
			}
			began() { return this.first }
			add(x) {
				this.s.put("text", this.get() + x)
				this.s.sql.exec("INSERT INTO t VALUES (?)", x)
				return this.get()
			}
			mark(x) {
				this.add(x)
				return this.s.getCurrentBookmark()
			}
			async markAmidWrites() {
				const timer = setInterval(() => this.add("t"), 1)
				await this.s.getCurrentBookmark() // so that the next one has to wait
				const text = this.get(), bookmark = await this.s.getCurrentBookmark()
				clearInterval(timer)
				return [text, bookmark]
			}
			forNumber(t) { return this.s.getBookmarkForTime(t) }
			forDate(t) { return this.s.getBookmarkForTime(new Date(t)) }
			restore(b) { return this.s.onNextSessionRestoreBookmark(b) }
			abort() { this.ctx.abort("restart") }
			async restoreNow(b) { this.ctx.abort(await this.restore(b)) }
		}`, version)
	return u
}

type marked struct {
	t   *testing.T
	c   *nodetest.Cluster
	key string
}

func startMarked(t *testing.T, nodes int, b bucket.Bucket) marked {
	c := (&nodetest.Workers{Bucket: b}).Start(t, nodes)
	mustDeploy(t, c, markedProject(1), 100)
	return marked{t, c, "a"}
}

func (d marked) call(method string, arg any) string {
	d.t.Helper()
	return inRoom[string](d.t, d.c, d.key, method, arg)
}

func (d marked) fails(method string, arg any, texts ...string) {
	d.t.Helper()
	err := d.c.Client().Object("Room", d.key).Call(d.t.Context(), method, arg, nil)
	wantRefusal(d.t, err, texts...)
}

// wantBegan checks what the object's constructor has seen.
func (d marked) wantBegan(want string) {
	d.t.Helper()
	if got := d.call("began", nil); got != want {
		d.t.Fatalf("the session began with %q, want %q", got, want)
	}
}

func TestBookmarkIsRestoredOnceHoweverTheSessionEnds(t *testing.T) {
	for name, end := range map[string]func(marked){
		"abort":    func(d marked) { d.fails("abort", nil, "restart") },
		"eviction": func(d marked) { time.Sleep(3 * time.Minute) },
		"move":     func(d marked) { d.c.Move("Room", d.key) },
		"crash": func(d marked) {
			d.c.Kill(d.c.Owner("Room", d.key))
			// The client learns of the crash by a call, which may have run.
			_ = d.c.Client().Object("Room", d.key).Call(d.t.Context(), "get", nil, nil)
		},
		"deployment": func(d marked) { mustDeploy(d.t, d.c, markedProject(2), 100) },
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, func(t *testing.T) {
				nodes := 1
				if name == "move" || name == "crash" {
					nodes = 3
				}
				d := startMarked(t, nodes, bucket.NewMemory())
				other := marked{t, d.c, "other"}
				good, later := d.call("mark", "a"), d.call("mark", "b")
				other.call("add", "o")
				undo := d.call("restore", good)
				if good >= later || later >= undo {
					t.Errorf("%s, %s and %s are out of order", good, later, undo)
				}
				time.Sleep(5 * time.Second)
				if got := d.call("add", "c"); got != "abc" {
					t.Fatalf("the session continues with %q", got)
				}

				end(d)
				d.wantBegan("a")
				pending := d.call("mark", "d")
				d.fails("abort", nil, "restart")
				d.wantBegan("ad")

				d.fails("restoreNow", undo, "-undo")
				d.wantBegan("abc")
				d.fails("restoreNow", pending, "-undo")
				d.wantBegan("ad")
				mustRewind(t, d.c, "Room", "a", undo, "copy")
				marked{t, d.c, "copy"}.wantBegan("abc")
				mustRewind(t, d.c, "Room", "a", undo, "")
				d.wantBegan("abc")
				d.fails("abort", nil, "restart") // the undo point had the pending restore
				d.wantBegan("abc")
				if got := other.call("get", nil); got != "o" {
					t.Errorf("another object has %q", got)
				}
			})
		})
	}
}

func TestBookmarkHasNoLaterWrites(t *testing.T) {
	virtual(t, func(t *testing.T) {
		d := startMarked(t, 1, bucket.NewMemory())
		var wg sync.WaitGroup
		wg.Go(func() {
			for range 20 {
				time.Sleep(30 * time.Millisecond)
				if err := d.c.Client().Object("Room", "a").Call(t.Context(), "add", "e",
					nil); err != nil {
					t.Error(err)
				}
			}
		})
		got := inRoom[[]string](t, d.c, "a", "markAmidWrites", nil)
		wg.Wait()
		d.fails("restoreNow", got[1], "-undo")
		d.wantBegan(got[0])
	})
}

func TestBookmarksShareRestorePoints(t *testing.T) {
	virtual(t, func(t *testing.T) {
		d := startMarked(t, 1, bucket.NewMemory())
		var wg sync.WaitGroup
		var names sync.Map
		for i := range 50 {
			wg.Go(func() {
				time.Sleep(time.Duration(i) * 10 * time.Millisecond)
				name, err := actor.Call[string](t.Context(),
					d.c.Client().Object("Room", fmt.Sprint(i)), "mark", "a")
				if err != nil {
					t.Error(err)
				}
				names.Store(name, true)
			})
		}
		wg.Wait()
		count := 0
		for range names.Range {
			count++
		}
		if count > 5 {
			t.Errorf("50 objects have made %d restore points", count)
		}
	})
}

func TestBookmarkForTimeAndRefusals(t *testing.T) {
	virtual(t, func(t *testing.T) {
		d := startMarked(t, 1, bucket.NewMemory())
		first := d.call("mark", "a")
		time.Sleep(5 * time.Second)
		then := time.Now().UnixMilli()
		time.Sleep(5 * time.Second)
		last := d.call("mark", "b")
		found := d.call("forNumber", then)
		if d.call("forDate", then) != found || found < first || found >= last {
			t.Errorf("got %s, want one from %s and before %s", found, first, last)
		}

		d.fails("forNumber", then-time.Hour.Milliseconds(), "too old")
		d.fails("forNumber", then+time.Hour.Milliseconds(), "in the future")
		d.fails("forNumber", then*1000, "milliseconds since 1970")
		d.fails("forNumber", "yesterday", "needs a valid Date")
		d.fails("restore", 1, "which is a string")
		d.fails("restore", "10m", "is not a bookmark")
		d.fails("restore", "00000000"+first[8:], "belongs to cluster 00000000")
		d.fails("restore", first[:len(first)-5]+"99999", "has no restore point")
		d.fails("restore", first+"-undo", "undoes no restore of Room/a")
		d.fails("abort", nil, "restart")
		d.wantBegan("ab")

		undo := d.call("restore", last)
		if again := d.call("restore", found); again != undo {
			t.Errorf("the end of one session is both %s and %s", undo, again)
		}
		d.fails("abort", nil, "restart")
		d.wantBegan("a")
	})
}

func TestBookmarksNeedABackup(t *testing.T) {
	virtual(t, func(t *testing.T) {
		d := startMarked(t, 1, nil)
		d.fails("mark", "a", "--backup")
		d.fails("forDate", time.Now().UnixMilli(), "--backup")
		d.fails("restore", "1-1", "--backup")
	})
}

func TestRestoreOfABookmarkOutlastsAnOutage(t *testing.T) {
	for _, op := range []string{"put", "get"} {
		virtual(t, func(t *testing.T) {
			var isDown atomic.Bool
			b := bucket.NewMemory()
			b.Before = func(_ context.Context, asked, _ string) error {
				if isDown.Load() && asked == op {
					return fs.ErrPermission
				}
				return nil
			}
			d := startMarked(t, 1, b)
			good := d.call("mark", "a")
			d.call("add", "b")
			d.call("restore", good)

			isDown.Store(true)
			d.fails("abort", nil, "restart")
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			wantRefusal(t, d.c.Client().Object("Room", "a").Call(ctx, "get", nil, nil),
				"being restored")
			time.Sleep(3 * time.Minute)
			isDown.Store(false)
			time.Sleep(2 * time.Minute)
			d.wantBegan("a")
		})
	}
}

func TestImpossibleRestoreOfABookmarkOpensTheObjectAndSaysSo(t *testing.T) {
	virtual(t, func(t *testing.T) {
		h, b := new(hangs), bucket.NewMemory()
		b.Before = h.before
		d := startMarked(t, 1, b)
		good := d.call("mark", "a")
		file := h.newest.Load().(string)
		d.call("add", "b")
		d.call("restore", good)
		if err := b.Delete(t.Context(), file); err != nil {
			t.Fatal(err)
		}

		d.fails("abort", nil, "restart")
		d.fails("get", nil, "cannot restore the bookmark", "keeps its data")
		d.wantBegan("ab")
		d.fails("restore", good, "cannot restore the bookmark")
		if log := d.c.LogOf(0); !strings.Contains(log, "a rewind has failed") {
			t.Errorf("the log has only %s", log)
		}
	})
}

func TestOperatorOverridesAPendingRestore(t *testing.T) {
	virtual(t, func(t *testing.T) {
		d := startMarked(t, 1, bucket.NewMemory())
		first, second := d.call("mark", "a"), d.call("mark", "b")
		d.call("restore", first)
		if s, err := operator(d.c).Inspect(t.Context(), "Room/a"); err != nil || s.Closed != nil {
			t.Errorf("got %+v, %v, want an open object", s, err)
		}
		if text := exportText(t, d.c); !strings.Contains(text, "Room/a") {
			t.Errorf("the export has only %s", text)
		}
		mustRewind(t, d.c, "Room", "a", second, "")
		d.wantBegan("ab")

		d.fails("restoreNow", second, "-undo")
		d.call("restore", first)
		if err := operator(d.c).Delete(t.Context(),
			ops.DeleteRequest{Object: "Room/a"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		d.wantBegan("")
	})
}
