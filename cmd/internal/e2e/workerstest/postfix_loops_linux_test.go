//go:build slow

package workerstest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

func TestPostfixEndsLoops(t *testing.T) { testLoopsEnd(t, startMailSite(t, bounceAddress)) }

func TestPostfixEndsLoopsWithoutTheFlag(t *testing.T) { testLoopsEnd(t, startMailSite(t, "")) }

func testLoopsEnd(t *testing.T, s *mailSite) {
	if s == nil {
		return
	}

	// For help+NAME@example.com, the handler tells NAME@example.org of each message.
	s.deployHandler("desk", "help@example.com", `
		await env.EMAIL.send({ from: m.to, to: m.to.split(/[+@]/)[1] + "@example.org",
			subject: "New ticket: " + m.headers.get("Subject"), text: m.from + " needs help." });`)
	s.deployHandler("ping", "ping@example.com", `await m.forward("pong@example.com");`)
	s.deployHandler("pong", "pong@example.com", `await m.forward("ping@example.com");`)

	before := 0
	for _, name := range []string{"help+full", "help+away", "ping"} {
		s.write("ann@example.org", name+"@example.com", name)
		total := s.settle()
		t.Logf("%s: %d messages", name, total-before)
		if total-before < 3 || total-before > 10 {
			t.Errorf("%s: want a loop that begins, and ends within ten messages", name)
		}
		before = total
	}

	const count = 50
	var thread []string
	for i := range count {
		var fields []string
		if i > 0 {
			fields = []string{"In-Reply-To: " + thread[len(thread)-1],
				"References: " + strings.Join(thread, "\n ")}
		}
		s.write("ann@example.org", "help+team@example.com", fmt.Sprint("letter", i), fields...)
		s.settle()

		got := s.mailbox("team@example.org")
		if len(got) != i+1 {
			t.Fatalf("%d of %d messages in a thread have arrived", len(got), i+1)
		}
		thread = append(thread, fmt.Sprintf("<letter%d@example.org>", i),
			got[i].header.Get("Message-ID"))
	}
}

func TestPostfixEndsALoopThroughAnAlarmAndACrash(t *testing.T) {
	s := startMailSite(t, "")
	if s == nil {
		return
	}
	save(t, s.project, files{
		"wrangler.json": `{"name": "desk", "main": "index.js", "addresses": ["help@example.com"],
			"compatibility_date": "2025-09-01", "send_email": [{"name": "EMAIL"}],
			"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
			"migrations": [{"tag": "v1", "new_sqlite_classes": ["Box"]}]}`,
		"index.js": `import { DurableObject } from "cloudflare:workers"
			export class Box extends DurableObject {
				later() { return this.ctx.storage.setAlarm(Date.now() + 3000) }
				alarm() { return this.env.EMAIL.send({ from: "help@example.com",
					to: "full@example.org", subject: "New mail", text: "-" }) }
			}
			export default { async email(m, env) {
				await m.reply({ from: m.to, subject: "Thanks", text: "-" })
				await env.BOX.getByName("a").later()
			} }`})
	s.does("deploy", "--host", "none")

	s.write("ann@example.org", "help@example.com", "help")
	s.postfix.await("relay=127.0.0.1[127.0.0.1]:7424", 3) // the message, and two bounces
	s.All[0].Kill()
	check(t, s.Start(s.All[0]))
	s.serving()

	cmdtest.EventuallyWithin(t, patience, "an object without an alarm or its chain", func() bool {
		out := s.does("inspect", "Box/a").out
		return strings.Contains(out, " 0 keys") && !strings.Contains(out, "alarm")
	})
	s.settle()
	if n := s.postfix.count("non-delivery notification"); n != 2 {
		t.Errorf("%d messages have bounced, want 2", n)
	}
}
