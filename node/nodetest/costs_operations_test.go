//go:build !race && !lockorder && !mutant

package nodetest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

const (
	costPause = 100 * time.Microsecond // after each call, so that the next shares no work with it
	costSteps = 10                     // in a run of the flow
	costFan   = 20                     // messages of one call, each to another object
	costFound = 10                     // results of Find
)

// costFanRow shows the work for a message, which in the row "message" is small beside that of Raft.
// Its deliveries run at the same time, so chance decides which of them share an entry, a frame or a
// sync. The table leaves those counts out.
const costFanRow = "message of many"

// costOperation is what one row of the table measures.
type costOperation struct {
	name    string
	calls   int // in each round
	perCall int // operations in one call
	call    func()
}

// prepareOperations stores what the operations need. Their objects are on node 1, so a request to
// the web port is passed on once. Messages go to node 2.
func (c *meteredCluster) prepareOperations() []costOperation {
	ctx := c.t.Context()
	_, err := deploy.Deploy(ctx, c.client, &deploy.Upload{
		Worker: "costs", Code: []byte(costWorker), Bindings: map[string]string{"COUNTS": "Count"},
		Migrations: []plan.Migration{{Tag: "v1", New: []string{"Count"}}},
		Exports:    program.Exports{Classes: []string{"Count"}, Handlers: []string{"fetch"}},
	}, deploy.Options{})
	c.must(err)
	for i := range 10 * costFound {
		c.must(c.client.Object("Counter", fmt.Sprint("ranked", i)).Call(ctx, "Rank", i, nil))
	}
	key, receivers := c.chooseKeys("Counter", 1, 1)[0], c.chooseKeys("Counter", 2, costFan)
	counter := c.client.Object("Counter", key)
	call := func(method string, arg any) func() {
		return func() { c.must(counter.Call(ctx, method, arg, nil)) }
	}
	const runsInRound = 8
	runs := c.chooseKeys("Steps", 1, runsInRound*costRounds)
	script := "/" + c.chooseKeys("Count", 1, 1)[0]
	const newInRound = 100
	fresh := c.chooseKeys("Counter", 1, 1+newInRound*costRounds)[1:] // the first is key
	table := c.client.Object("Table", c.chooseKeys("Table", 1, 1)[0])
	return []costOperation{
		// Find is first: it copies the maps of unflushed writes, which the others enlarge.
		{"Find", 30, 1, c.findRanked},
		{"write", 200, 1, call("Increment", 1)},
		{"read", 1000, 1, call("Get", nil)},
		{"HTTP", 100, 1, func() { c.post("/v1/objects/Counter/" + key + "/Increment") }},
		{"JavaScript", 100, 1, func() { c.post(script) }},
		{"message", 100, 1, call("Send", receivers[:1])},
		{costFanRow, 5, costFan, call("Send", receivers)},
		{"step", runsInRound, costSteps, func() { c.runFlow(runs[0]); runs = runs[1:] }},
		{"SQL", 100, 1, func() { c.must(table.Call(ctx, "Increment", 1, nil)) }},
		{"new object", newInRound, 1, func() {
			c.must(c.client.Object("Counter", fresh[0]).Call(ctx, "Increment", 1, nil))
			fresh = fresh[1:]
		}},
	}
}

// chooseKeys returns the keys of n objects of one shard, which a given node owns.
func (c *meteredCluster) chooseKeys(class string, owner, n int) (keys []string) {
	shard := slices.Min(c.wired(owner).Owned())
	for i := 0; len(keys) < n; i++ {
		if key := fmt.Sprintf("%05d", i); c.shard(class, key) == shard {
			keys = append(keys, key)
		}
	}
	return keys
}

func (c *meteredCluster) post(path string) {
	res, err := c.Web().Post("http://costs"+path, "application/json", strings.NewReader("1"))
	c.must(err)
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); err != nil || res.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: %s: %s, %v", path, res.Status, body, err)
	}
}

func (c *meteredCluster) runFlow(key string) {
	run := c.client.Object("Steps", key)
	c.must(run.Call(c.t.Context(), "Start", 0, nil))
	time.Sleep(2 * time.Millisecond)
	if s, err := actor.Call[flow.Status](c.t.Context(), run, "Status", nil); s.State != "done" {
		c.t.Fatalf("the run is not done: %+v, %v", s, err)
	}
}

func (c *meteredCluster) findRanked() {
	q := actor.Query{Class: "Counter", Index: "rank", Limit: costFound}
	if found, err := c.client.Find(c.t.Context(), q); len(found) != costFound {
		c.t.Fatalf("found %d objects: %v", len(found), err)
	}
}

func costClasses() []actor.Class {
	return []actor.Class{
		actor.Define("Counter", func(_ context.Context, s *actor.State) (*costCounter, error) {
			return &costCounter{s}, nil
		}, actor.IdleTimeout(time.Hour)),
		actor.Define("Table", newCostTable, actor.IdleTimeout(time.Hour)),
		flow.Define("Steps", 1, func(f *flow.Flow, n int) (err error) {
			for n < costSteps && err == nil {
				n, err = flow.Step(f, fmt.Sprint(n),
					func(context.Context) (int, error) { return n + 1, nil })
			}
			return err
		}),
	}
}

type costCounter struct{ s *actor.State }

func (c *costCounter) Get(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, c.s.Storage(), "n")
	return n, err
}

func (c *costCounter) Increment(ctx context.Context, by int) (int, error) {
	n, err := c.Get(ctx)
	if err != nil {
		return 0, err
	}
	return n + by, c.s.Storage().Put(ctx, "n", n+by)
}

func (c *costCounter) Send(ctx context.Context, keys []string) error {
	for _, key := range keys {
		if err := c.s.Send(ctx, actor.ID{Class: "Counter", Key: key}, "Increment", 1); err != nil {
			return err
		}
	}
	return nil
}

func (c *costCounter) Rank(ctx context.Context, n int) error {
	return c.s.Storage().SetIndex(ctx, "rank", n, n)
}

type costTable struct{ db *sqlite.DB }

func newCostTable(ctx context.Context, s *actor.State) (*costTable, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE counter (n); INSERT INTO counter VALUES (0)`)
	return &costTable{db}, err
}

func (c *costTable) Increment(ctx context.Context, by int) (int, error) {
	return sqlite.One[int](ctx, c.db, `UPDATE counter SET n = n + ? RETURNING n`, by)
}

const costWorker = `import { DurableObject } from "cloudflare:workers"
export class Count extends DurableObject {
	async increment() {
		const n = ((await this.ctx.storage.get("n")) ?? 0) + 1
		this.ctx.storage.put("n", n)
		return n
	}
}
export default {
	async fetch(request, env) {
		const count = env.COUNTS.getByName(new URL(request.url).pathname.slice(1))
		return new Response(String(await count.increment()))
	},
}`
