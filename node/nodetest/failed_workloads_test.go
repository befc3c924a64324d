package nodetest

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// workload names a case of the methods Round and Count. Round returns the number that it has found.
type workload struct {
	class, name string
	waits       bool // work follows the call
}

const clerkClass = "Clerk"

var workloads = []workload{
	{"Teller", "keys", false}, {"Teller", "keyed", false}, {"Teller", "clear", false},
	{"Teller", "sql", false}, {"Teller", "values", false}, {"Teller", "event", false},
	{"Teller", "alarm", true}, {"Teller", "schedule", true}, {"Teller", "message", true},
	{"Teller", "flow", true},
	{clerkClass, "keys", false}, {clerkClass, "sql", false}, {clerkClass, "values", false},
	{clerkClass, "alarm", true}, {clerkClass, "d1", false}, {clerkClass, "kv", false},
	{clerkClass, "r2", false}, {clerkClass, "queue", true}, {clerkClass, "workflow", true},
}

func (w workload) String() string { return w.class + "." + w.name }

func (w workload) ref(c *Cluster) actor.Ref { return c.Client().Object(w.class, w.name) }

func (w workload) method(name string) string {
	if w.class == clerkClass {
		return strings.ToLower(name)
	}
	return name
}

// teller is the class in Go. It ignores every error of its own storage, so only the host keeps its
// events whole.
type teller struct {
	s  *actor.State
	st *actor.Storage
	db *sqlite.DB
}

// The accounts fill several pages, and so does their index.
const (
	accountSchema = `CREATE TABLE IF NOT EXISTS account (id INTEGER PRIMARY KEY, n, pad);
		CREATE INDEX IF NOT EXISTS by_n ON account (n, pad);
		CREATE TABLE IF NOT EXISTS entry (n INTEGER PRIMARY KEY)`
	openAccounts = `WITH RECURSIVE i(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM i WHERE id < 60)
		INSERT OR IGNORE INTO account SELECT id, 0, zeroblob(300) FROM i
		WHERE NOT EXISTS (SELECT 1 FROM account)`
	// countAccounts gives -1 if an account is missing or the database is damaged.
	countAccounts = `SELECT n FROM account WHERE id IN (1, 60) UNION ALL SELECT count(*) FROM entry
		UNION ALL SELECT -1 WHERE (SELECT count(*) FROM account) != 60`
)

var tellerClass = actor.Define("Teller", func(ctx context.Context, s *actor.State) (*teller, error) {
	t := &teller{s: s, st: s.Storage()}
	if s.ID().Key != "sql" {
		return t, nil
	}

	var err error
	t.db, err = sqlite.Open(ctx, s, accountSchema, openAccounts)
	return t, err
})

var errandClass = flow.Define("Errand", 1, func(f *flow.Flow, _ int) error {
	to := actor.ID{Class: "Teller", Key: "flow"}
	if err := f.Call("first", to, "Bump", "b", nil); err != nil {
		return err
	}
	if err := f.Sleep("pause", time.Second); err != nil {
		return err
	}
	return f.Call("second", to, "Bump", "c", nil)
})

const largeValue = 200_000

func (t *teller) get(ctx context.Context, key string) int {
	n, _, _ := actor.Get[int](ctx, t.st, key)
	return n
}

// Bump adds 1 to the number under each letter.
func (t *teller) Bump(ctx context.Context, letters string) error {
	for _, key := range strings.Split(letters, "") {
		_ = t.st.Put(ctx, key, t.get(ctx, key)+1)
	}
	return nil
}

func (t *teller) Alarm(ctx context.Context, _ actor.AlarmInfo) error { return t.Bump(ctx, "bc") }

func (t *teller) Heard(ctx context.Context, _ actor.Reply) error { return t.Bump(ctx, "bc") }

func (t *teller) Round(ctx context.Context, name string) (int, error) {
	n := t.get(ctx, "a")
	_ = t.st.Put(ctx, "a", n+1)
	soon := time.Now().Add(time.Second)

	switch name {
	case "keys", "keyed":
		_, _ = t.st.Delete(ctx, fmt.Sprint("v", n))
		_ = t.st.Put(ctx, fmt.Sprint("v", n+1), true)
		_ = t.Bump(ctx, "bc")
	case "clear":
		b, c := t.get(ctx, "b"), t.get(ctx, "c")
		_ = t.st.DeleteAll(ctx)
		_ = t.st.PutMany(ctx, map[string]any{"a": n + 1, "b": b + 1, "c": c + 1})
	case "sql":
		_, _ = t.db.Exec(ctx, `UPDATE account SET n = n + 1 WHERE id = 1`)
		last, _ := sqlite.One[int](ctx, t.db, `SELECT n FROM account WHERE id = 60`)
		_, _ = t.db.Exec(ctx, `REPLACE INTO account VALUES (60, ?, zeroblob(300))`, last+1)
		_, _ = t.db.Exec(ctx, `INSERT INTO entry VALUES (NULL)`)
	case "values":
		for _, key := range []string{"x", "y"} {
			old, _, _ := actor.Get[[]byte](ctx, t.st, key)
			_ = t.st.Put(ctx, key, make([]byte, max(len(old), largeValue)+1))
		}
	case "event": // more than a batch
		for i := range actor.MaxBatchKeys + 1 {
			_ = t.st.Put(ctx, fmt.Sprint("many", i), n+1)
		}
		_ = t.Bump(ctx, "bc")
	case "alarm":
		_ = t.st.SetAlarm(ctx, soon)
	case "schedule":
		_ = t.s.Schedule(ctx, "soon", actor.At(soon), "Bump", "bc")
	case "message":
		_ = t.s.Send(ctx, actor.ID{Class: "Teller", Key: "receiver"}, "Bump", "abc",
			actor.ReplyTo("Heard", ""))
	case "flow":
		_ = t.s.Send(ctx, actor.ID{Class: "Errand", Key: strconv.Itoa(n)}, "Start", n)
	}
	return n, nil
}

func (t *teller) Count(ctx context.Context, name string) ([]int, error) {
	a := t.get(ctx, "a")
	all := []int{a, t.get(ctx, "b"), t.get(ctx, "c")}

	switch name {
	case "keys", "keyed":
		vouchers, err := t.st.List(ctx, actor.ListOptions{Prefix: "v"})
		for _, v := range vouchers {
			n, _ := strconv.Atoi(v.Key[1:])
			all = append(all, n)
		}
		return append(all, a*len(vouchers)), err
	case "sql":
		rows, err := sqlite.All[int](ctx, t.db, countAccounts)
		if verdict, _ := sqlite.One[string](ctx, t.db, `PRAGMA integrity_check`); verdict != "ok" {
			return nil, fmt.Errorf("the database is damaged: %s", verdict)
		}
		return append(rows, a), err
	case "values":
		x, _, _ := actor.Get[[]byte](ctx, t.st, "x")
		y, _, _ := actor.Get[[]byte](ctx, t.st, "y")
		return []int{a, len(x) - largeValue, len(y) - largeValue}, nil
	case "event":
		return append(all, t.get(ctx, "many0"), t.get(ctx, "many9999"), t.get(ctx, "many10000")), nil
	case "message":
		more, err := actor.Call[[]int](ctx, t.s.Object("Teller", "receiver"), "Count", "")
		return append(all, more...), err
	}
	return all, nil
}

// clerkCode is the Worker. Like teller, it ignores the errors of its own storage. Those of a store
// are another object's, and end the method.
const clerkCode = `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
const careless = (f) => { try { return f() } catch {} }
const large = 200000
const setUp = (env) => env.DB.batch([...SCHEMA.split(";"), OPEN].map((q) => env.DB.prepare(q)))
const column = async (env, query) => (await env.DB.prepare(query).raw()).flat()
const note = (env, n) => env.DB.prepare("INSERT OR IGNORE INTO entry VALUES (?)").bind(n).run()
const notes = async (env) => (await column(env, "SELECT count(*) FROM entry"))[0]
const size = (body) => body === null ? 0 : body.byteLength - large
const check = (verdict) => { if (verdict !== "ok") throw new Error("damaged: " + verdict) }

export class Clerk extends DurableObject {
	bump(letters) {
		const kv = this.ctx.storage.kv
		for (const key of letters) careless(() => kv.put(key, (careless(() => kv.get(key)) ?? 0) + 1))
	}
	alarm() { this.bump("bc") }

	async round(name) {
		const { storage } = this.ctx, { env } = this
		const sql = (query) => careless(() => storage.sql.exec(query).toArray())
		switch (name) {
		case "d1":
			await setUp(env)
			return (await env.DB.batch([
				"UPDATE account SET n = n + 1 WHERE id = 1 RETURNING n - 1 AS n",
				"UPDATE account SET n = n + 1 WHERE id = 60",
				"INSERT INTO entry VALUES (NULL)"].map((q) => env.DB.prepare(q))))[0].results[0].n
		case "kv": {
			const n = size(await env.KV.get("key", "arrayBuffer"))
			await env.KV.put("key", new Uint8Array(large + n + 1), { metadata: n + 1 })
			return n
		}
		case "r2": {
			const n = size(await (await env.R2.get("key"))?.arrayBuffer() ?? null)
			await env.R2.put("key", new Uint8Array(large + n + 1))
			return n
		}
		case "queue":
		case "workflow": {
			await setUp(env)
			const n = name === "queue" ? await notes(env) : Number(await env.KV.get("runs"))
			await (name === "queue" ? env.QUEUE.send(n) : env.JOB.create({ params: n }))
			return n
		}
		}

		const n = await storage.get("a").catch(() => 0) ?? 0
		storage.put("a", n + 1)
		switch (name) {
		case "keys":
			storage.delete("v" + n)
			storage.put("v" + (n + 1), true)
			this.bump("bc")
			break
		case "sql":
			sql(SCHEMA + ";" + OPEN)
			sql("UPDATE account SET n = n + 1 WHERE id = 1")
			sql("UPDATE account SET n = n + 1 WHERE id = 60")
			sql("INSERT INTO entry VALUES (NULL)")
			break
		case "values":
			for (const key of "xy") {
				const old = await storage.get(key).catch(() => null)
				storage.put(key, new Uint8Array((old?.length ?? large) + 1))
			}
			break
		case "alarm":
			storage.setAlarm(Date.now() + 1000)
		}
		return n
	}

	async count(name) {
		const { storage } = this.ctx, { env } = this
		const [a, b, c] = [..."abc"].map((key) => storage.kv.get(key) ?? 0)
		switch (name) {
		case "keys": {
			const vouchers = [...(await storage.list({ prefix: "v" })).keys()]
			return [a, b, c, a * vouchers.length, ...vouchers.map((key) => +key.slice(1))]
		}
		case "sql":
			check(storage.sql.exec("PRAGMA quick_check").one().quick_check)
			return [a, ...[...storage.sql.exec(COUNT).raw()].flat()]
		case "values":
			return [a, size(storage.kv.get("x")), size(storage.kv.get("y"))]
		case "d1":
			check((await column(env, "PRAGMA quick_check"))[0])
			return column(env, COUNT)
		case "kv":
			return [size(await env.KV.get("key", "arrayBuffer")), (await env.KV.list()).keys[0].metadata]
		case "r2":
			return [size(await (await env.R2.get("key")).arrayBuffer()),
				(await env.R2.list()).objects[0].size - large]
		case "queue":
			return [await notes(env)]
		case "workflow":
			return [Number(await env.KV.get("runs")), Number(await env.KV.get("ends"))]
		}
		return [a, b, c]
	}
}

export class Job extends WorkflowEntrypoint {
	async run({ payload }, step) {
		const soon = { retries: { limit: 3, delay: 1000 } }
		const n = await step.do("begin", soon, async () => {
			await this.env.KV.put("runs", String(payload + 1))
			return payload + 1
		})
		await step.sleep("pause", 1000)
		await step.do("end", soon, () => this.env.KV.put("ends", String(n)))
	}
}

export default {
	async queue({ messages }, env) { for (const m of messages) await note(env, m.body) },
}`

func clerkProject() *deploy.Upload {
	return &deploy.Upload{Worker: "office", Bindings: map[string]string{"CLERK": clerkClass},
		Migrations: []plan.Migration{{Tag: "v1", New: []string{clerkClass}}},
		Exports:    program.Exports{Classes: []string{clerkClass}, Handlers: []string{program.Queue}},
		External: []binding.Binding{
			{Kind: binding.D1, Name: "DB", Target: "db"},
			{Kind: binding.KV, Name: "KV", Target: "kv"},
			{Kind: binding.R2, Name: "R2", Target: "files"},
			{Kind: binding.Queue, Name: "QUEUE", Target: "jobs"},
			{Kind: binding.Consumer, Target: "jobs", Props: `{"max_batch_size":1}`},
			{Kind: binding.Workflow, Name: "JOB", Target: "job", Export: "Job"}},
		Code: fmt.Appendf(nil, "const SCHEMA = %q, OPEN = %q, COUNT = %q\n%s", accountSchema,
			openAccounts, countAccounts, clerkCode)}
}
