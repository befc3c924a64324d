//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// saveInterrupted saves a file for import. Its queue has messages that were interrupted ten times.
func saveInterrupted(t *testing.T, dir string, bodies ...string) string {
	records, bytes := "", 0
	for i, body := range bodies {
		records += fmt.Sprintf(`,{"key":"m/%016[1]x","value":{"id":"id%[1]d","sent":1,`+
			`"type":"text","text":%[2]q}}`, i+1, body)
		bytes += len(body)
	}
	for i, body := range bodies {
		records += fmt.Sprintf(`,{"key":"t/0000000000000001/%016[1]x","value":{"due":1,`+
			`"number":%[1]d,"sent":1,"size":%[2]d,"attempts":10}}`, i+1, len(body))
	}
	save(t, dir, files{"interrupted.jsonl": fmt.Sprintf(`{"object":"RingfenceQueue/jobs",`+
		`"storage":[{"key":"head","value":{"last":%[1]d,"count":%[1]d,"bytes":%d}}%s],`+
		`"schedules":[{"name":"deliver","method":"Deliver","at":"2020-01-01T00:00:00Z"}]}`+"\n",
		len(bodies), bytes, records)})
	return "interrupted.jsonl"
}

func TestOperatorsListPauseAndPurgeQueues(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", `{"queue": "jobs", "max_batch_timeout": 0,
		"max_concurrency": 5, "dead_letter_queue": "dead"}`, "")
	c := startCluster(t, dir, 1, true, "slow")
	web := c.visitPort(c.All[0].Web)
	c.does("queues", "list").says("no queues")
	c.does("deploy").says("order of its messages is no longer kept")
	c.refuses("queues", "pause-delivery", "jbos").says("no such queue", "queues list")
	c.refuses("queues", "purge", "jbos", "--force").says("no such queue")
	c.does("queues", "pause-delivery", "jobs").says("Paused delivery for the queue jobs")
	web.answers("/send/a", "fetch")
	c.does("queues", "list").says(`dead +no consumer +0`, `jobs +paused +1 .* post +post +5`)
	c.does("doctor").says("queue jobs is paused", "queues resume-delivery jobs")
	c.visitPort(c.All[0].HTTP).mentions("/metrics", `workers_queue_paused{queue="jobs"} 1`)

	c.run(2, "", "queues", "purge", "jobs").says("pass --force")
	c.does("queues", "purge", "jobs", "--force").says("Purged 1 message from")
	web.answers("/send/b", "fetch")
	if out := c.does("deploy"); strings.Contains(out.out+out.errors, "order") {
		t.Errorf("the second deployment says %s", out.out+out.errors)
	}
	var listed []map[string]any
	check(t, json.Unmarshal([]byte(c.does("queues", "list", "--json").out), &listed))
	if len(listed) != 2 || listed[1]["paused"] != true || listed[1]["messages"] != 1.0 {
		t.Errorf("the list is %v", listed)
	}

	save(t, dir, files{"jobs.jsonl": c.does("export", "RingfenceQueue/jobs").out})
	c.does("delete", "RingfenceQueue/jobs", "--yes")
	c.does("queues", "list").says(`jobs +active +0`)
	c.does("import", "jobs.jsonl")
	c.does("queues", "list").says(`jobs +paused +1`)
	web.answers("/log", "")
	c.does("queues", "resume-delivery", "jobs")
	web.comesTo("/log", "one b;")
}

func TestOperatorsResendDeadLetters(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", `{"queue": "jobs", "max_batch_timeout": 0,
		"dead_letter_queue": "dead"}`, "")
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	c.does("import", saveInterrupted(t, dir, "first", "second"))
	c.awaitOutput(true, "2 dead letters", "queues", "dead-letters", "list", "jobs")
	c.does("queues", "dead-letters", "list", "dead", "id2", "--json").says(`"text": "second"`)
	c.refuses("queues", "dead-letters", "resend", "jobs", "id3").says("no dead letter has that ID")
	c.refuses("queues", "dead-letters", "resend", "dead", "--to", "jbos").says("no queue jbos")

	c.does("queues", "dead-letters", "resend", "dead", "id2").says("Resent 1 message to jobs")
	c.visitPort(c.All[0].Web).comesTo("/log", "one second;")
	c.does("queues", "dead-letters", "resend", "jobs").says("Resent 1 message to jobs")
	c.visitPort(c.All[0].Web).comesTo("/log", "one second;one first;")
	c.does("queues", "dead-letters", "list", "jobs").says("0 dead letters")
}

func TestAPurgeLeavesAQueueOnHold(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", postConsumer, "")
	c := startCluster(t, dir, 1, false, "slow")
	c.does("import", saveInterrupted(t, dir, "old"), "--hold")
	c.does("deploy")
	c.does("queues", "purge", "jobs", "--yes").says("Purged 1 message")
	c.answers("", "/send/new", "fetch")
	c.does("doctor").says("held")
	c.answers("", "/log", "")
	c.does("resume", "--yes")
	c.visitPort(c.All[0].Web).comesTo("/log", "one new;")
}

func TestDoctorsAdviceClearsMessagesThatAreSetAside(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", postConsumer, "")
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	c.does("import", saveInterrupted(t, dir, "first", "second"))
	c.awaitOutput(true, "ID id1", "doctor")
	c.does("queues", "set-aside", "list", "jobs").says("id1 .* 10 attempts .* first", "2 messages")
	c.refuses("queues", "set-aside", "retry", "jobs", "id3").says("no message with that ID")
	c.run(2, "", "queues", "set-aside", "discard", "jobs", "", "--force").says("ID is empty")
	c.does("queues", "set-aside", "discard", "jobs", "id1", "--force").says("Discarded 1 message")
	c.does("queues", "set-aside", "retry", "jobs").says("1 message back")
	c.visitPort(c.All[0].Web).comesTo("/log", "one second;")
	c.awaitOutput(false, "queue jobs", "doctor")
}

// As after restore --no-alarms, the queues have no schedule, so nothing ever wakes them.
func TestDoctorReportsWhatSleepingQueuesHaveStored(t *testing.T) {
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", postConsumer, "")
	line := func(name, notes string) string {
		return `{"object":"RingfenceQueue/` + name + `","storage":[{"key":"head","value":` +
			`{"last":7}},{"key":"head/notes","value":{` + notes + "}}]}\n"
	}
	save(t, dir, files{"healthy.jsonl": line("job", ""),
		"aside.jsonl": line("jobs", `"aside":7,"firstAside":"id1"`) +
			line("unnamed", `"aside":2,"paused":true`)})
	c := startCluster(t, dir, 1, true, "slow")
	c.does("deploy")
	c.does("import", "healthy.jsonl")
	if out := c.does("doctor").out; strings.Contains(out, "queue job") {
		t.Errorf("doctor says %s", out)
	}

	c.does("import", "aside.jsonl")
	c.run(1, "", "doctor").says(`queue jobs has set aside .*7 in all.*ID id1`,
		"queue unnamed has set aside", "queue unnamed is paused")
	for name, count := range map[string]int{"job": 0, "jobs": 7, "unnamed": 2} {
		c.visitPort(c.All[0].HTTP).mentions("/metrics",
			fmt.Sprintf(`workers_queue_set_aside{queue=%q} %d`, name, count))
	}
	c.does("inspect", "RingfenceQueue/unnamed").says("not in memory")
}

// The consumer fails until /repair. It acknowledges "junk" regardless.
var failingJobs = files{"wrangler.json": `{"name": "jobs", "main": "w.js",
	"kv_namespaces": [{"binding": "KV"}], "queues": {
	"producers": [{"binding": "JOBS", "queue": "jobs"}], "consumers": [{"queue": "jobs",
	"max_batch_size": 100, "max_batch_timeout": 0, "max_retries": 1, "retry_delay": 0}]}}`,
	"w.js": `export default {
  async fetch(request, env) {
    const [, action, body, length = 1] = new URL(request.url).pathname.split("/")
    if (action === "send") await env.JOBS.sendBatch(Array.from({ length }, () => ({ body })))
    if (action === "repair") await env.KV.put("done", "")
    return new Response(action === "done" ? await env.KV.get("done") : "ok")
  },
  async queue({ messages }, env) {
    for (const m of messages) if (m.body === "junk") m.ack()
    const done = await env.KV.get("done")
    if (done === null) throw new Error("the <b>bank</b> is down")
    await env.KV.put("done", done + messages.map(m => m.body + m.attempts + ";").join(""))
  },
}`}

func TestMessagesOutlastAnOutageOfTheirConsumer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, failingJobs)
	c := startCluster(t, dir, 1, true, "slow")
	web := c.visitPort(c.All[0].Web)
	c.does("deploy")
	web.answers("/send/junk", "ok")
	web.answers("/send/invoice", "ok")
	c.awaitOutput(true, "queues set-aside retry jobs", "doctor")
	c.visitPort(c.All[0].HTTP).mentions("/metrics", `workers_queue_set_aside{queue="jobs"} 1`)
	c.refuses("queues", "dead-letters", "list", "jobs").says("queues set-aside list jobs")

	c.does("queues", "set-aside", "retry", "jobs").says("Put 1 message back")
	c.awaitOutput(true, "1 message set aside", "queues", "set-aside", "list", "jobs")
	save(t, dir, files{"jobs.jsonl": c.does("export", "RingfenceQueue/jobs").out})
	c.does("queues", "purge", "jobs", "--force").says("Purged 1 message")
	c.does("queues", "set-aside", "list", "jobs", "--json").says(`^\[\]`)
	c.does("delete", "RingfenceQueue/jobs", "--yes")
	c.does("import", "jobs.jsonl")
	c.All[0].Kill()
	check(t, c.Start(c.All[0]))
	c.serving()

	c.awaitOutput(true, "queues set-aside retry jobs", "doctor")
	c.does("queues", "set-aside", "list", "jobs").says("2 attempts .*invoice.*bank.* is down")
	web.comesTo("/repair", "ok")
	c.does("queues", "set-aside", "retry", "jobs")
	web.comesTo("/done", "invoice1;")
	c.awaitOutput(false, "set aside", "doctor")
}

const jobsCode = `export default {
  async fetch(request, env) {
    const [, action, from] = new URL(request.url).pathname.split("/")
    if (action === "send") {
      await env.JOBS.sendBatch(Array.from({ length: 100 }, (_, i) => ({ body: from + "." + i })))
    }
    if (action === "left") return Response.json((await env.JOBS.metrics()).backlogCount)
    return Response.json(action === "done" ? (await env.KV.list()).keys.length : "sent")
  },
  async queue({ messages }, env) {
    await scheduler.wait(300)
    for (const { body } of messages) await env.KV.put(body, "")
  },
}`

func TestKillsUnderConcurrentDeliveryLoseNoMessage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"w.js": jobsCode, "wrangler.json": `{"name": "jobs", "main": "w.js",
		"kv_namespaces": [{"binding": "KV"}], "queues": {
		"producers": [{"binding": "JOBS", "queue": "jobs"}], "consumers": [{"queue": "jobs",
		"max_batch_size": 1, "max_concurrency": 10, "max_retries": 100}]}}`})
	c := startCluster(t, dir, 3, false, "slow")
	c.does("deploy")
	findOwner, web := c.owners(), c.visitPort(c.All[0].Web)
	for round := range 3 {
		web.comesTo(fmt.Sprint("/send/", round), `"sent"`)
		owner := findOwner(actor.ID{Class: "RingfenceQueue", Key: "jobs"})
		owner.Kill()
		check(t, c.Start(owner))
		c.serving()
	}
	web.comesTo("/left", "0")
	web.comesTo("/done", "300")
}

func TestConsoleOperatesAQueueInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := savePost(t, t.TempDir(), "post", postConsumer, "")
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 1, false, "slow")
	web := c.visitPort(c.All[0].Web)
	c.does("deploy")
	c.does("import", saveInterrupted(t, dir, "<b>first</b>"))
	c.awaitOutput(true, "ID id1", "doctor")
	u.Do(chromedp.Navigate("http://" + c.All[0].HTTP + "/ui/#/workers"))
	u.click("#queues")
	u.shows(".queues", "active")
	u.click(".queues td a")
	u.click("#pause")
	u.shows("main", "1 set aside. Delivery is paused.")
	web.answers("/send/a", "fetch")

	u.click("#aside")
	u.shows("main", "id1")
	u.click(".store td button")
	u.shows(".store pre", "<b>first</b>")
	u.click("#retry")
	u.shows("main", "Queued 1 message again.")
	u.shows("main", "2 waiting messages.")
	u.click(".actions a")
	u.click("#purge")
	u.click(".offer .main")
	u.shows("main", "Purged 2 messages.")
	u.shows("main", "0 waiting messages. Delivery is paused.")
	web.answers("/send/b", "fetch")
	u.click("#resume")
	web.comesTo("/log", "one b;")

	u.Do(chromedp.Navigate("http://" + c.All[0].HTTP + "/ui/#/store/RingfenceQueue/jbos"))
	u.shows("h1", "jbos")
	u.click("#pause")
	u.shows(".queue .note", "no such queue")
}

func TestConsoleRetriesAndDiscardsFailedMessagesInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, failingJobs)
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 1, false, "slow")
	web := c.visitPort(c.All[0].Web)
	awaitAside := func(count string) {
		c.awaitOutput(true, count+" messages set aside", "queues", "set-aside", "list", "jobs")
	}
	c.does("deploy")
	for _, path := range []string{"first", "second", "other/100", "other/100", "other/100"} {
		web.answers("/send/"+path, "ok")
	}
	awaitAside("302")

	u.Do(chromedp.Navigate("http://" + c.All[0].HTTP + "/ui/#/store/RingfenceQueue/jobs"))
	u.click("#aside")
	u.shows(".store tbody", "the <b>bank</b> is down")
	u.click("#retry") // they fail again at once
	u.shows("main", "Queued 302 messages again.")
	awaitAside("302")
	u.click(".store .bar > button:first-child") // Refresh
	u.shows("main", "302 set aside")

	web.answers("/repair", "ok")
	u.click(`tr:first-child [aria-label^="Discard the message"]`)
	u.click(".offer .main")
	u.shows("main", "Discarded 1 message.")
	u.shows("main", "301 set aside")
	u.click(`tr:first-child [aria-label^="Retry the message"]`)
	web.comesTo("/done", "second1;")
	u.shows("main", "300 set aside")
	u.click("#discard")
	u.click(".offer .main")
	u.shows("main", "Discarded 300 messages.")
	awaitAside("0")
}
