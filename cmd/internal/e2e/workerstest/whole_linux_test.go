//go:build slow

package workerstest

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	mathrand "math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var (
	wholeKills = flag.Int("whole.kills", slowtest.Pick(3, 30), "kills of the owner of a bank")
	wholeMB    = flag.Int("whole.mb", slowtest.Pick(200, 500), "size of the event whose memory is measured")
)

// A bank's alarm takes 1 from each row, and gives it to the keys.
const bankRows, bankKeys = 500_000, 100_000

// bankWorker is goBank in JavaScript.
const bankWorker = `import { DurableObject } from "cloudflare:workers"
export class ScriptBank extends DurableObject {
  sql = this.ctx.storage.sql
  Open() {
    this.sql.exec("CREATE TABLE account (id INTEGER PRIMARY KEY, n)")
    this.sql.exec("INSERT INTO account SELECT value, 0 FROM generate_series(1, 500000)")
  }
  Plan() { this.ctx.storage.setAlarm(Date.now()) }
  async alarm() {
    const { storage } = this.ctx
    this.sql.exec("UPDATE account SET n = n - 1")
    for (let i = 0; i < 100000; i++) await storage.put("k" + i, (await storage.get("k" + i) ?? 0) + 5)
  }
  async Audit() {
    const { low, high } = this.sql.exec("SELECT min(n) low, max(n) high FROM account").one()
    let sum = 0
    for (const [, n] of this.ctx.storage.kv.list()) sum += n
    return [-low, -high, sum, await this.ctx.storage.getAlarm() ? 1 : 0]
  }
  Keys(mb) {
    for (let i = 0; i < 10 * mb; i++) this.ctx.storage.kv.put("k" + i, noise())
  }
  Rows(mb) {
    this.sql.exec("CREATE TABLE t AS SELECT randomblob(1000) FROM generate_series(1, ?)", 1000 * mb)
  }
}
function noise() {
  const b = new Uint8Array(1e5)
  for (const at of [0, 5e4]) crypto.getRandomValues(b.subarray(at, at + 5e4))
  return b
}
export default { fetch: () => new Response() }`

type goBank struct {
	st *actor.Storage
	db *sqlite.DB
}

func init() {
	goClasses["bank"] = []actor.Class{actor.Define("GoBank",
		func(ctx context.Context, s *actor.State) (*goBank, error) {
			db, err := sqlite.Open(ctx, s, "CREATE TABLE account (id INTEGER PRIMARY KEY, n)")
			return &goBank{s.Storage(), db}, err
		})}
}

func (b *goBank) Open(ctx context.Context) error {
	_, err := b.db.Exec(ctx, "INSERT INTO account SELECT value, 0 FROM generate_series(1, ?)", bankRows)
	return err
}

func (b *goBank) Plan(ctx context.Context) error { return b.st.SetAlarm(ctx, time.Now()) }

func (b *goBank) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	_, err := b.db.Exec(ctx, "UPDATE account SET n = n - 1")
	for i := 0; i < bankKeys && err == nil; i++ {
		var n int
		if n, _, err = actor.Get[int](ctx, b.st, fmt.Sprint("k", i)); err == nil {
			err = b.st.Put(ctx, fmt.Sprint("k", i), n+bankRows/bankKeys)
		}
	}
	return err
}

// Audit returns the most and the least that a row has given, the sum of the keys, and 1 if the
// alarm is set.
func (b *goBank) Audit(ctx context.Context) ([]int, error) {
	most, errMost := sqlite.One[int](ctx, b.db, "SELECT -min(n) FROM account")
	least, errLeast := sqlite.One[int](ctx, b.db, "SELECT -max(n) FROM account")
	entries, errList := b.st.List(ctx, actor.ListOptions{})
	_, isSet, err := b.st.Alarm(ctx)

	audit := []int{most, least, 0, 0}
	for _, e := range entries {
		var n int
		err = cmp.Or(err, e.Value.Decode(&n))
		audit[2] += n
	}
	if isSet {
		audit[3] = 1
	}
	return audit, cmp.Or(errMost, errLeast, errList, err)
}

// Keys stores so many MB in values of 1 KB.
func (b *goBank) Keys(ctx context.Context, mb int) (err error) {
	value := make([]byte, 1000)
	for i := 0; i < 1000*mb && err == nil; i++ {
		rand.Read(value)
		err = b.st.Put(ctx, fmt.Sprint("k", i), value)
	}
	return err
}

// banks is a cluster with both banks.
type banks struct {
	*cluster
	client *client.Client
}

func startBanks(t *testing.T, nodes int) banks {
	slowtest.Step(t, "whole")
	project := t.TempDir()
	save(t, project, files{"index.js": bankWorker, "wrangler.json": `{"name": "bank",
		"main": "index.js", "compatibility_date": "2026-06-01",
		"durable_objects": {"bindings": [{"name": "BANK", "class_name": "ScriptBank"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["ScriptBank"]}]}`})
	c := startCluster(t, project, nodes, false, "slow", func(o *local.Options) {
		o.Flags, o.Backup = append(o.Flags, "--shards", "3"), nodes > 1
		o.Env = append(o.Env, goClassesEnv+"=bank")
	})
	c.does("deploy")

	cl, err := client.Dial(t.Context(), c.Servers(), nil)
	check(t, err)
	t.Cleanup(cl.Close)
	return banks{c, cl}
}

func (b banks) call(class, key, method string, arg, reply any) error {
	ctx, cancel := context.WithTimeout(b.t.Context(), 5*time.Minute)
	defer cancel()
	return b.client.Object(class, key).Call(ctx, method, arg, reply)
}

// audit returns how often the alarm has acted, and whether it is set. It fails if money is missing.
func (b banks) audit(class, key string) (rounds int, isSet bool) {
	b.t.Helper()
	var a []int
	cmdtest.EventuallyWithin(b.t, 2*time.Minute, "the bank answers", func() bool {
		return b.call(class, key, "Audit", nil, &a) == nil
	})
	if a[0] != a[1] || a[2] != a[0]*bankRows {
		b.t.Fatalf("%s/%s: the rows have given %d to %d each, and the keys have %d", class, key,
			a[1], a[0], a[2])
	}
	return a[0], a[3] == 1
}

func (b banks) awaitRound(class string, want int) {
	b.t.Helper()
	cmdtest.EventuallyWithin(b.t, 3*time.Minute, "the alarm has run", func() bool {
		rounds, isSet := b.audit(class, "a")
		if isSet && rounds != want-1 || !isSet && rounds != want {
			b.t.Fatalf("in round %d, the alarm has acted %d times; it is set: %v", want, rounds, isSet)
		}
		return !isSet
	})
}

func (b banks) findOwner(object string) *local.Node {
	var where struct{ Owner struct{ Addr string } }
	out := b.does("where", object, "--json").out
	check(b.t, json.Unmarshal([]byte(out), &where))
	for _, n := range b.All {
		if n.Listen == where.Owner.Addr {
			return n
		}
	}
	b.t.Fatalf("no node owns %s: %s", object, out)
	return nil
}

func TestAlarmMovesMoneyOnceUnderKills(t *testing.T) {
	for _, class := range []string{"GoBank", "ScriptBank"} {
		t.Run(class, func(t *testing.T) {
			b, rnd := startBanks(t, 3), mathrand.New(mathrand.NewPCG(1, 1))
			check(t, b.call(class, "a", "Open", nil, nil))

			var lasts time.Duration
			for round := 1; round <= 2; round++ { // the first finds no keys
				began := time.Now()
				check(t, b.call(class, "a", "Plan", nil, nil))
				b.awaitRound(class, round)
				lasts = time.Since(began)
			}

			points := map[string]int{}
			for round := 3; round < 3+2**wholeKills; round += 2 {
				owner := b.findOwner(class + "/a")
				check(t, b.call(class, "a", "Plan", nil, nil))
				time.Sleep(time.Duration(rnd.Float64() * float64(lasts))) // the kill's random time
				point, err := b.client.Moment(t.Context())
				check(t, err)
				points[point] = round

				owner.Kill()
				check(t, b.Start(owner))
				b.serving()
				b.awaitRound(class, round)

				// If owners keep dying within a second of each alarm, it looks like the cause, and
				// the bank is rightly quarantined. So the new owner survives one for longer.
				check(t, b.call(class, "a", "Plan", nil, nil))
				b.awaitRound(class, round+1)
				time.Sleep(1500 * time.Millisecond)
			}

			after := 0
			for point, round := range points {
				key := fmt.Sprint("copy", round)
				_, err := b.client.Rewind(t.Context(), class, "a", point, &client.RewindOptions{As: key})
				check(t, err)
				rounds, _ := b.audit(class, key)
				if rounds != round && rounds != round-1 {
					t.Errorf("at a restore point of round %d, the alarm has acted %d times", round, rounds)
				}
				after += rounds - (round - 1)
			}
			t.Logf("a round lasts %v; of %d kills, %d came within a fold; %d restore points have their round",
				lasts.Round(time.Millisecond), *wholeKills,
				strings.Count(b.log.String(), "interrupted large event was finished"), after)
		})
	}
}

func TestMemoryOfALargeEvent(t *testing.T) {
	for _, c := range [][2]string{{"GoBank", "Keys"}, {"ScriptBank", "Keys"}, {"ScriptBank", "Rows"}} {
		t.Run(c[0]+"."+c[1], func(t *testing.T) {
			b := startBanks(t, 1)
			check(t, b.call(c[0], "small", c[1], 1, nil))
			node := largeTable{cluster: b.cluster}
			before, began := node.readCounter("status", "VmRSS")>>10, time.Now()

			check(t, b.call(c[0], "large", c[1], *wholeMB, nil))
			peak := node.readCounter("status", "VmHWM") >> 10
			t.Logf("%d MB take %v, and raise the memory from %d to %d MiB", *wholeMB,
				time.Since(began).Round(time.Second), before, peak)
			if peak-before > 200 {
				t.Error("want at most 200 MiB more")
			}
		})
	}
}
