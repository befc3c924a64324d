//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// tickerProject has an object that counts and calls back. /watch/KEY/MODE subscribes, and answers
// when the session has broken. In the mode "idle" neither side calls the other.
var tickerProject = files{
	"wrangler.json": `{"name": "ticker", "main": "w.js", "compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "TICKER", "class_name": "Ticker"}]},
	"migrations": [{"tag": "v1", "new_sqlite_classes": ["Ticker"]}]}`,
	"w.js": `import { DurableObject } from "cloudflare:workers"
const disposable = (f, dispose) => Object.assign(f, { [Symbol.dispose]: dispose })
export class Ticker extends DurableObject {
  state = { subscribed: false, disposed: false, failure: "", pings: 0 }
  subscribe(callback, mode) {
    this.callback = callback.dup()
    this.state.subscribed = true
    if (mode !== "idle") this.tick().catch((e) => { this.state.failure = e.message })
    return this.offer()
  }
  offer() { return disposable(() => ++this.state.pings, () => { this.state.disposed = true }) }
  async tick() {
    for (const { kv } = this.ctx.storage; ;) {
      const count = (kv.get("count") ?? 0) + 1
      kv.put("count", count)
      await this.callback(count)
    }
  }
  read() { return { ...this.state, count: this.ctx.storage.kv.get("count") ?? 0 } }
  callBack() { return this.callback(0).then(() => "", (e) => e.message) }
}
async function retry(call) {
  for (let i = 0; ; i++) {
    try { return await call() } catch (e) { if (i === 100) throw e }
    await scheduler.wait(100)
  }
}
async function watch(ticker, mode) {
  const { promise: disposed, resolve } = Promise.withResolvers(), errors = []
  let seen = 0, inOrder = true
  const ping = await ticker.subscribe(disposable((n) => { inOrder &&= n === ++seen }, resolve),
  	mode)
  try {
    while (mode !== "idle") { await ping(); await scheduler.wait(20) }
  } catch (e) { errors.push(e.message) }
  await disposed
  const other = await retry(() => ticker.offer()) // the new instance has a target too
  errors.push(await ping().then(() => "it has run", (e) => e.message))
  other[Symbol.dispose]()
  return { seen, inOrder, errors, after: await retry(() => ticker.read()) }
}
export default {
  async fetch(request, env) {
    const [, path, key, mode] = new URL(request.url).pathname.split("/")
    const ticker = env.TICKER.getByName(key)
    return Response.json(await (path === "watch" ? watch(ticker, mode) : retry(() =>
    	ticker[path]())))
  },
}`}

const stubGone = "The execution context which hosts this callback is no longer running."

type tickerState struct {
	Failure              string
	Subscribed, Disposed bool
	Count, Pings         int
}

func readTicker(t *testing.T, via *local.Node, key string) (s tickerState) {
	t.Helper()
	status, body, err := fetch(via, "", "/read/"+key)
	if err != nil || status != http.StatusOK || json.Unmarshal([]byte(body), &s) != nil {
		t.Fatalf("cannot read %s: %d %s, %v", key, status, body, err)
	}
	return s
}

// watchTicker returns once the session is in use, or has broken. The channel gets the response.
func watchTicker(t *testing.T, via *local.Node, key, mode string) <-chan string {
	response := make(chan string, 1)
	go func() {
		_, body, err := fetch(via, "", "/watch/"+key+"/"+mode)
		if err != nil {
			body = err.Error()
		}
		response <- body
	}()
	cmdtest.EventuallyWithin(t, patience, "the session of "+key, func() bool {
		s := readTicker(t, via, key)
		return len(response) > 0 || s.Subscribed && (mode == "idle" || s.Count >= 30)
	})
	return response
}

func checkBrokenSession(t *testing.T, response string) {
	t.Helper()
	var got struct {
		Seen    int
		InOrder bool
		Errors  []string
		After   tickerState
	}
	if err := json.Unmarshal([]byte(response), &got); err != nil {
		t.Fatalf("%v: %s", err, response)
	}
	t.Log(response)
	if got.Seen > got.After.Count || !got.InOrder {
		t.Errorf("the callbacks have revealed a lost write, or are out of order: %s", response)
	}
	if got.Errors[len(got.Errors)-1] != stubGone || got.After.Pings > 0 || got.After.Subscribed {
		t.Errorf("the stub is not broken for good: %s", response)
	}
}

func TestSessionsThroughCrashes(t *testing.T) { testSessionsThroughCrashes(t, "quickjs") }

func TestSessionsThroughCrashesOnV8(t *testing.T) {
	slowtest.Step(t, "js-v8")
	findNodeJS(t)
	testSessionsThroughCrashes(t, "v8")
}

func testSessionsThroughCrashes(t *testing.T, engine string) {
	c := startCluster(t, t.TempDir(), 3, false, "lan",
		func(o *local.Options) { o.Flags = append(o.Flags, "--shards", "6") })
	save(t, c.project, tickerProject)
	c.does("deploy", "--engine", engine)
	// This comes first, because shards go on moving for a minute after a node's death.
	for attempt := 0; !checkDeathOfCaller(c, fmt.Sprint("left", attempt)); attempt++ {
		if attempt == 2 {
			t.Fatal("the objects are reset while they wait for their caller")
		}
	}

	_, web := startTickerGateway(c)
	owners := c.owners()
	findOwner := func(key string) *local.Node { return owners(actor.ID{Class: "Ticker", Key: key}) }

	for round, kills := 0, 0; kills < slowtest.Pick(1, 3); round++ {
		if round == 20 {
			t.Fatal("the sessions break before their owners are killed")
		}
		key := fmt.Sprint("busy", round)
		response := watchTicker(t, web, key, "busy")
		victim := findOwner(key)
		if len(response) == 0 { // else a hand-over has broken it
			victim.Kill()
			kills++
			checkBrokenSession(t, <-response)
			check(t, c.Start(victim))
			c.serving()
		} else {
			checkBrokenSession(t, <-response)
		}
	}

	// A poll waits for 20 s, and a stop must not wait for that.
	response, began := watchTicker(t, web, "idle", "idle"), time.Now()
	check(t, findOwner("idle").Stop(t.Context()))
	checkBrokenSession(t, <-response)
	if took := time.Since(began); took > 15*time.Second {
		t.Errorf("with an idle session, the stop and the disposal took %v", took)
	} else {
		t.Logf("the stop and the disposal took %v", took)
	}
}

func startTickerGateway(c *cluster) (*process, *local.Node) {
	gateway, web := c.startGateway()
	gateway.until("the gateway has the Worker", func() bool {
		status, _, _ := fetch(web, "", "/read/first")
		return status == http.StatusOK
	})
	return gateway, web
}

// checkDeathOfCaller kills a gateway that has a busy and an idle session. It returns false if a
// move has reset an object meanwhile.
func checkDeathOfCaller(c *cluster, prefix string) bool {
	t, via := c.t, c.All[0]
	gateway, web := startTickerGateway(c)
	for _, mode := range []string{"busy", "idle"} {
		watchTicker(t, web, prefix+mode, mode)
	}
	gateway.Kill(t)
	began, moved := time.Now(), false
	for _, mode := range []string{"busy", "idle"} {
		cmdtest.EventuallyWithin(t, patience, "the object has given up on its caller", func() bool {
			time.Sleep(250 * time.Millisecond) // between two reads
			s := readTicker(t, via, prefix+mode)
			moved = moved || !s.Subscribed
			return moved || s.Disposed && (mode == "idle" || s.Failure != "")
		})
	}
	if moved {
		return false
	}
	// The first callback may still be waiting when the mailbox is shut.
	_, _, _ = fetch(via, "", "/callBack/"+prefix+"idle")
	for _, mode := range []string{"busy", "idle"} {
		if _, got, err := fetch(via, "", "/callBack/"+prefix+mode); !strings.Contains(got,
			stubGone) {
			t.Errorf("a callback of the %s session: %s, %v", mode, got, err)
		}
	}
	took := time.Since(began)
	t.Logf("the objects gave up on their caller after %v", took)
	if took > time.Minute {
		t.Error("want about 50 s")
	}
	return true
}
