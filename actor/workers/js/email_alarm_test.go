package js_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
)

// A mailbox is an object whose alarm sends email. Mail for dead@ bounces.
type mailbox struct {
	site
	relay  *mailRelay
	onMail string // what the object runs for each incoming message
	sent   []email.Message
}

// mailboxWords are for the code of a mailbox.
const mailboxWords = `const { storage } = ctx, hour = 3600e3
	const later = (ms) => storage.setAlarm(Date.now() + ms)
	const send = (to) => env.EMAIL.send({ ...draft, to: to + "@b.test" });`

func withMailbox(t *testing.T, onMail, onAlarm string, test func(*mailbox)) {
	p := newMailProgram()
	p.Code = bytes.Replace(p.Code, []byte("async use("),
		[]byte(`woken = this.ctx.storage.kv.put("woken", 1); async use(`), 1)
	p.Code = append(p.Code, `
		Room.prototype.alarm = async function () {
			const { env, ctx } = this
			`+mailboxWords+onAlarm+`
		}`...)

	t.Run("", func(t *testing.T) {
		withMailProgram(t, p, func(s site, relay *mailRelay) {
			test(&mailbox{site: s, relay: relay, onMail: onMail})
			if s.t.Failed() {
				s.t.Logf("for each message: %s\nthe alarm: %s", onMail, onAlarm)
			}
		})
	})
}

// letter returns a message for which the object runs some code.
func letter(code string) string {
	body := mailboxWords + code + `; return new Response()`
	return mailThatRuns(`await inside(` + strconv.Quote(body) + `)`)
}

// pass lets time pass in rounds. After each, it delivers the bounces.
func (m *mailbox) pass(rounds int, each time.Duration) {
	run := strings.SplitAfter(letter(m.onMail), "\r\n")[1]
	for range rounds {
		m.world.Advance(each)
		for _, sent := range m.relay.takeAll() {
			m.sent = append(m.sent, sent)
			if strings.HasPrefix(sent.To[0], "dead") {
				from, raw := bounceAsText(sent, run)
				m.deliver(from, raw, "accepted")
			}
		}
	}
}

// want checks how many messages have left for some recipients since its last call.
func (m *mailbox) want(prefix string, least, most int) {
	m.t.Helper()
	n := 0
	for _, sent := range m.sent {
		if strings.HasPrefix(sent.To[0], prefix) {
			n++
		}
	}
	if n < least || n > most {
		m.t.Errorf("%d messages have left for %s, want %d to %d", n, prefix, least, most)
	}
	m.sent = nil
}

// lastBounce returns the last bounce of a loop, after which nothing may be sent.
func lastBounce(code string) string {
	return "In-Reply-To: <12345678LOOPAAAAABBBBBCCCCCX@a.test>\r\n" + letter(code)
}

func TestMailLoopsThroughAnAlarmEnd(t *testing.T) {
	t.Parallel()
	const soon, send = `later(100)`, `await send("dead")`
	for _, c := range [][2]string{
		{soon, send},
		{soon, `await send("dead" + crypto.randomUUID())`},
		{soon, `await Promise.allSettled([send("dead1"), send("dead2")])`},
		{soon, `setTimeout(() => send("dead").catch(() => {}), 50)`},
		{soon, `await env.Room.getByName("b").fetch("http://b/", { headers: { run:
			'await env.EMAIL.send({ ...draft, to: "dead@b.test" }); return new Response()' } })`},
		{soon, `try { ` + send + ` } catch { later(1000) }`},
		{soon, send + `; throw new Error("after sending")`},
		{soon, `later(24 * hour); ` + send},
		{soon, send + `; later(24 * hour)`},
		{`storage.kv.put("left", 20); later(10)`, `const left = storage.kv.get("left")
			storage.kv.put("left", left - 1); if (left) later(10); else ` + send},
		{`later(1500)`, send + `; await scheduler.wait(1200); storage.kv.put("done", 1)
			const at = await storage.getAlarm(); if (at) storage.setAlarm(at)`},
		{`storage.sql.exec("CREATE TABLE IF NOT EXISTS t (n); INSERT INTO t VALUES (1)")
			if (!await storage.getAlarm()) later(100)`, send},
		{`await storage.transaction(async (tx) => tx.setAlarm(Date.now() + 100))`, send},
		{`later(100); await storage.deleteAll(); if (!await storage.getAlarm()) later(100)`, send},
	} {
		withMailbox(t, c[0], c[1], func(m *mailbox) {
			m.deliver("ann@b.test", letter(m.onMail), "accepted")
			m.pass(30, time.Second)
			m.want("dead", 2, 10)
			m.pass(10, time.Second)
			m.want("dead", 0, 0)
		})
	}
}

func TestAnAlarmKeepsItsChainThroughHoursAndHandovers(t *testing.T) {
	withMailbox(t, `later(1.5 * hour)`, `await send("dead")`, func(m *mailbox) {
		m.deliver("ann@b.test", letter(m.onMail), "accepted")
		for range 4 {
			m.world.Move()
			m.is(`return (await inside("return Response.json([...ctx.storage.kv.list()])")).json()`,
				`[["woken",1]]`)
			m.pass(1, 2*time.Hour)
		}
		m.want("dead", 2, 2)

		m.logged("it would continue a mail loop", 1) // it is not retried
	})
}

func TestADigestThatAMessageHasStartedNeverEnds(t *testing.T) {
	t.Parallel()
	const start = `if (!await storage.getAlarm()) later(1000)`
	for _, kind := range []string{"no", "auto-generated", "auto-replied"} {
		first := "Auto-Submitted: " + kind + "\r\n" + letter(start)
		for period, rounds := range map[time.Duration]int{time.Second: 30, 2 * time.Hour: 4} {
			next := `later(` + strconv.Itoa(int(period.Milliseconds())) + `)`
			for _, onMail := range []string{start, next} {
				withMailbox(t, onMail, `await send("dead"); `+next, func(m *mailbox) {
					m.deliver("ann@b.test", first, "accepted")
					m.pass(rounds, period)
					m.want("dead", rounds, rounds)
				})
			}
		}
	}
}

func TestADigestOutlivesALoop(t *testing.T) {
	t.Parallel()
	for _, digest := range []string{`await send("team"); later(hour / 2)`,
		`later(hour / 2); await send("team")`} {
		withMailbox(t, "", digest, func(m *mailbox) {
			m.deliver("ann@b.test", letter(`later(hour / 4)`), "accepted")
			m.deliver("", lastBounce(`later(100)`), "accepted")
			m.pass(1, time.Minute)
			m.want("team", 0, 0)
			m.pass(5, time.Hour/2)
			m.want("team", 5, 5)
		})
	}

	withMailbox(t, "", `later(hour / 4); await send("team")`, func(m *mailbox) {
		m.deliver("", lastBounce(`later(100)`), "accepted")
		m.pass(1, 70*time.Minute)
		m.want("team", 0, 0)
		m.pass(1, time.Hour)
		m.want("team", 4, 4)
	})
}

func TestAStrangersLoopDoesNotCutOffAMailbox(t *testing.T) {
	t.Parallel()
	const ensure = `; if (!await storage.getAlarm()) later(1000)`
	for _, onMail := range []string{`later(1000)`, `storage.kv.put("mail", 1)` + ensure,
		`storage.sql.exec("CREATE TABLE IF NOT EXISTS t (n); INSERT INTO t VALUES (1)")` + ensure} {
		withMailbox(t, onMail, `await send("team")`, func(m *mailbox) {
			invoice := "Auto-Submitted: auto-generated\r\n" + letter(onMail)
			for _, other := range []string{letter(onMail), invoice} {
				m.deliver("", lastBounce(onMail), "accepted")
				m.world.Move()
				m.deliver("ann@b.test", other, "accepted")
				m.pass(1, time.Minute)
				m.want("team", 1, 1)

				m.deliver("ann@b.test", other, "accepted")
				m.deliver("", lastBounce(onMail), "accepted")
				m.pass(1, time.Minute)
				m.want("team", 1, 1)

				m.deliver("", lastBounce(onMail), "accepted")
				m.pass(1, time.Minute)
				m.want("team", 0, 0)
			}
		})
	}
}
