//go:build slow

package workerstest

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

var queueMessages = flag.Int("queue.messages", 2000, "for TestAQueueAtSize; a multiple of 100")

const postCode = `import { DurableObject } from "cloudflare:workers"
export class Log extends DurableObject {
  read() { return this.ctx.storage.kv.get("log") ?? "" }
  add(word) { this.ctx.storage.kv.put("log", this.read() + word + ";") }
}
export default {
  async fetch(request, env) {
    const [, action, word] = new URL(request.url).pathname.split("/")
    if (action === "send") await env.JOBS.send(word)
    if (action === "fill") await env.JOBS.sendBatch(Array(100).fill({ body: "x".repeat(1000) }))
    if (action === "count") return Response.json((await env.JOBS.metrics()).backlogCount)
    return new Response(action === "log" ? await env.LOG.getByName("a").read() : "fetch")
  },
  async queue({ messages }, env) {
    for (const { body } of messages) {
      if (body.length < 1000) await env.LOG.getByName("a").add("one " + body)
    }
  },
  async scheduled({ cron }, env) {
    if (env.KEY) throw new Error("bad key " + env.KEY)
    await env.LOG.getByName("a").add(cron)
  },
}`

const postConsumer = `{"queue": "jobs", "max_batch_timeout": 0, "max_batch_size": 100}`

func savePost(t *testing.T, dir, name, consumers, crons string) string {
	save(t, dir, files{"w.js": postCode, "wrangler.json": fmt.Sprintf(`{"name": %q, "main": "w.js",
		"durable_objects": {"bindings": [{"name": "LOG", "class_name": "Log"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Log"]}], "triggers": {"crons": [%s]},
		"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}], "consumers": [%s]}}`,
		name, crons, consumers)})
	return dir
}

// awaitOutput repeats a command until its output has a text, or no longer has it.
func (c *cluster) awaitOutput(has bool, text string, args ...string) {
	c.t.Helper()
	(&process{t: c.t}).until(fmt.Sprint(args, text, has), func() bool {
		out, _ := program(c.t, c.project, append(args, c.flags...)...).CombinedOutput()
		return strings.Contains(string(out), text) == has
	})
}

func (c *cluster) visitPort(addr string) *process { return &process{t: c.t, url: "http://" + addr} }

func TestTriggersFollowTheStableVersion(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", postConsumer, `"1 3 29 2 *"`)
	c := startCluster(t, dir, 1, true, "slow")
	web := c.visitPort(c.All[0].Web)
	c.does("deploy")
	c.awaitOutput(true, "1 3 29", "inspect", "RingfenceCron/post")
	web.answers("/cdn-cgi/handler/scheduled", "fetch")
	web.answers("/cdn-cgi/local/scheduled", "fetch")

	savePost(t, dir, "post", "", `"2 3 29 2 *"`)
	save(t, dir, files{"w.js": strings.Replace(postCode, `"one "`, `"two "`, 1)})
	c.does("deploy", "--percent", "99")
	web.answers("/send/a", "fetch")
	web.comesTo("/log", "one a;")
	other := savePost(t, t.TempDir(), "other", postConsumer, "")
	c.refuses("deploy", other, "--host", "none").says("the Worker post consumes the queue jobs")
	c.does("deploy", "--yes").says(`cron trigger "1 3 29 2 ." is removed`, "queue jobs is removed")
	c.awaitOutput(false, "1 3 29", "inspect", "RingfenceCron/post")
	web.answers("/send/discarded", "fetch")
	c.visitPort(c.All[0].HTTP).mentions("/metrics", `workers_queue_messages{queue="jobs"} 1`)
	c.does("delete", "RingfenceQueue/jobs", "--yes")
	web.answers("/send/b", "fetch")
	c.does("rollback")
	web.comesTo("/log", "one a;one b;")
	c.awaitOutput(true, "1 3 29", "inspect", "RingfenceCron/post")

	c.does("deploy", "--yes")
	c.does("deploy", other, "--host", "none")
	c.refuses("rollback").says("the Worker other consumes the queue jobs")
	c.does("delete", "RingfenceCron/post", "--yes")
	c.does("deploy")
	c.awaitOutput(true, "2 3 29", "inspect", "RingfenceCron/post")
	savePost(t, dir, "post", "", `"0 0 LW * *"`)
	c.refuses("deploy").says("W and #")
}

func TestACopiedQueueDeliversOldMessagesOnlyWithAlarms(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", "", "")
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	c.answers("", "/send/old", "fetch")
	savePost(t, dir, "post", postConsumer, `"* * * * *"`)
	for flag, want := range map[string]string{"--alarms=false": "", "--alarms": "one old;"} {
		d := startDev(t, dir, "--from", c.Servers()[0], flag)
		d.comesTo("/log", want)
		d.answers("/send/new", "fetch")
		d.comesTo("/log", want+"one new;")
		d.answers("/cdn-cgi/handler/scheduled?cron=x", "ok")
		d.answers("/cdn-cgi/local/scheduled?cron=y&worker=post", "ok")
		d.mentions("/cdn-cgi/local/scheduled?worker=none", "is not running")
		d.mentions("/cdn-cgi/local/scheduled?time=soon", "want milliseconds")
		d.answers("/log", want+"one new;x;y;")
		d.stop()
	}
	c.answers("", "/count", "1")
	c.answers("", "/log", "")
}

// overdueTriggers are lines for import: a cron run and a message that were due long ago.
const overdueTriggers = `{"object":"RingfenceCron/post","storage":[],"schedules":[` +
	`{"name":"1 3 29 2 *","method":"Fire","arg":"1 3 29 2 *","cron":"1 3 29 2 *",` +
	`"next":"2020-02-29T03:01:00Z"}]}
{"object":"RingfenceQueue/jobs","storage":[{"key":"head","value":{"last":1,"count":1,"bytes":3}},` +
	`{"key":"m/0000000000000001","value":{"id":"a","sent":1,"type":"text","text":"old"}},` +
	`{"key":"t/0000000000000001/0000000000000001","value":{"due":1,"number":1,"sent":1,"size":3}}],` +
	`"schedules":[{"name":"deliver","method":"Deliver","at":"2020-01-01T00:00:00Z"}]}
`

func TestDoctorNamesStuckTriggersUnlessTheyAreHeld(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", "", `"1 3 29 2 *"`)
	save(t, dir, files{"overdue.jsonl": overdueTriggers})
	c := startCluster(t, dir, 1, true, "slow", func(o *local.Options) { o.Web = false })
	metrics := c.visitPort(c.All[0].HTTP)
	c.does("import", "overdue.jsonl", "--hold")
	c.run(0, "s3cr3t-value", "secret", "put", "KEY")
	c.does("deploy")
	c.does("call", "RingfenceQueue/jobs", "Measure")
	metrics.mentions("/metrics", "workers_queue_late_seconds{queue=\"jobs\"} 0\n")
	metrics.mentions("/metrics", "workers_crons_failing 0\n")

	c.does("resume", "--yes")
	c.awaitOutput(true, "bad key [secret KEY]", "doctor")
	c.awaitOutput(true, "no Worker consumes it", "doctor")
	metrics.mentions("/metrics", "workers_crons_failing 1\n")
	savePost(t, dir, "post", postConsumer, `"1 3 29 2 *"`)
	c.does("deploy")
	c.awaitOutput(true, "one old;", "call", "Log/a", "read")
	c.awaitOutput(false, "cron trigger", "doctor")
	c.awaitOutput(false, "queue jobs", "doctor")
}

// TestAQueueAtSize fills a queue, to its limit at most, and drains it, until all messages are sent.
func TestAQueueAtSize(t *testing.T) {
	dir := savePost(t, t.TempDir(), "post", "", "")
	c := startCluster(t, dir, 1, false, "slow")
	node := c.All[0]
	c.does("deploy")
	var quiet sync.WaitGroup
	t.Cleanup(quiet.Wait)
	quiet.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); t.Context().Err() == nil; <-tick {
			if status, _, err := fetch(node, "", "/log"); status != 200 {
				t.Errorf("a quiet object: %d, %v", status, err)
			}
		}
	})
	for left := *queueMessages; left > 0; left -= 100_000 {
		count, began := min(left, 100_000), time.Now()
		for range count / 100 {
			c.answers("", "/fill", "fetch")
		}
		c.answers("", "/count", fmt.Sprint(count))
		filled := time.Now()
		c.does("deploy", savePost(t, dir, "post", postConsumer, ""))
		c.visitPort(node.Web).comesTo("/count", "0")
		t.Logf("%d messages of 1 KB: sent in %v, consumed in %v", count, filled.Sub(began),
			time.Since(filled))
		c.does("rollback")
	}
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", node.PID())) // only Linux has it
	t.Logf("peak memory: %s", regexp.MustCompile(`VmHWM.*`).Find(status))
}

func TestAPreviewRunsOnlyItsOwnMessagesAndRequestedCrons(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", postConsumer, `"* * * * *"`)
	c := startCluster(t, dir, 1, true, "slow")
	c.does("deploy", savePost(t, t.TempDir(), "post", "", ""))
	version := c.does("deploy", "--percent", "0", "--json").deployed().Version
	c.answers("", "/send/old", "fetch")
	preview := "http://" + c.All[0].HTTP + "/v1/admin/worker-preview"
	visit := func(path string) string { return fmt.Sprintf(`{"do":"fetch","path":%q}`, path) }
	wantPostReply(t, preview, `{"do":"start","worker":"post","version":"`+version+`"}`, 200, "")
	wantPostReply(t, preview, visit("/cdn-cgi/handler/scheduled?cron=x"), 200, `"ok"`)
	wantPostReply(t, preview, visit("/send/new"), 200, "fetch")
	(&process{t: t}).until("the delivery", func() bool {
		r, err := http.Post(preview, "application/json", strings.NewReader(visit("/log")))
		check(t, err)
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		return err == nil && strings.Contains(string(body), "one new;")
	})
	wantPostReply(t, preview, visit("/log"), 200, `"x;one new;"`)
	c.answers("", "/count", "1")
	c.answers("", "/log", "")
}
