package workerstest

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/textproto"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// archiveProject stores the subject and the size of each delivery.
var archiveProject = files{
	"wrangler.json": `{"name": "archive", "main": "index.js", "compatibility_date": "2025-09-01",
		"addresses": ["archive@example.com"], "send_email": [{"name": "EMAIL"}],
		"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
		"migrations": [{"tag": "1", "new_sqlite_classes": ["Box"]}]}`,
	"index.js": `import { DurableObject } from "cloudflare:workers";
		import { connect } from "cloudflare:sockets";
		const commands = ["LHLO a", "MAIL FROM:<a@b.test>", "RCPT TO:<archive@example.com>", "DATA",
			"Subject: forged", "", ".", "QUIT", ""].join("\r\n");
		const clients = {
			fetch: (addr) => fetch("http://" + addr, { method: "POST", body: commands }),
			connect: async (addr) => connect(addr).opened,
			async deliver(addr) {
				const socket = connect(addr);
				await socket.writable.getWriter().write(new TextEncoder().encode(commands));
				return (await new Response(socket.readable).text()).includes("354 ");
			},
		};
		export class Box extends DurableObject {
			sql = this.ctx.storage.sql;
			table = this.sql.exec("CREATE TABLE IF NOT EXISTS mail (subject, size)");
			add(subject, size) { this.sql.exec("INSERT INTO mail VALUES (?, ?)", subject, size); }
			figure(name) {
				return this.sql.exec("SELECT count(*) deliveries, min(size) smallest, " +
					"count(DISTINCT subject) messages FROM mail").one()[name];
			}
		}
		export default {
			async email(message, env) {
				if (message.to.includes("+throw")) throw new Error("the archive is broken");
				const raw = await new Response(message.raw).arrayBuffer();
				await env.BOX.getByName("a").add(message.headers.get("Subject"), raw.byteLength);
			},
			async fetch(request, env) {
				const [, name, addr] = new URL(request.url).pathname.split("/");
				if (addr) return new Response(await clients[name](addr).catch(() => "refused"));
				if (name != "send") return Response.json(await env.BOX.getByName("a").figure(name));
				const note = { from: "a@example.com", to: "b@b.test", subject: "s", text: "t" };
				return new Response(await env.EMAIL.send(note).then(() => "sent", (e) => e.code));
			},
		};`,
}

// startArchive deploys archiveProject to one node, and returns the address of its LMTP port.
func startArchive(t *testing.T, flags ...string) (_ *cluster, lmtp string) {
	dir := t.TempDir()
	save(t, dir, archiveProject)
	free, err := local.FreeAddrs(1)
	check(t, err)

	c := startCluster(t, dir, 1, true, "slow", func(o *local.Options) {
		o.FirstFlags = append(flags, "--email-domains", "example.com", "--lmtp", free[0].Listen)
		o.Env = append(o.Env, "RINGFENCE_EMAIL_PASSWORD=sesame")
	})
	c.does("deploy", "--allow-missing") // not every test has a relay
	return c, free[0].Listen
}

// sendLMTP delivers a message, and returns the code of the last reply, or 0.
func sendLMTP(addr, name, text string) (code int, _ error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()

	err = smtp.NewClientLMTP(conn).SendMail("ann@example.org", []string{name + "@example.com"},
		strings.NewReader(text))
	if reply, ok := errors.AsType[*smtp.SMTPError](err); ok {
		return reply.Code, err
	} else if err != nil {
		return 0, err
	}
	return 250, nil
}

func wantLMTP(t *testing.T, addr, name, text string, code int) {
	t.Helper()
	if got, err := sendLMTP(addr, name, text); got != code {
		t.Errorf("a message for %s: got %v, want %d", name, err, code)
	}
}

// serveTCP returns an address on loopback whose connections go to serve.
func serveTCP(t *testing.T, serve func(net.Conn)) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { ln.Close() })

	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			go func() {
				defer conn.Close()
				serve(conn)
			}()
		}
	}()
	return ln.Addr().String()
}

// startMailSink starts a mail server that accepts and counts all messages.
func startMailSink(t *testing.T) (addr string, count *atomic.Int32) {
	count = new(atomic.Int32)
	return serveTCP(t, func(conn net.Conn) {
		c := textproto.NewConn(conn)
		c.PrintfLine("220 sink")
		for line, err := c.ReadLine(); err == nil && line != "QUIT"; line, err = c.ReadLine() {
			if line == "DATA" {
				c.PrintfLine("354 continue")
				c.ReadDotBytes()
				count.Add(1)
			}
			c.PrintfLine("250 ok")
		}
	}), count
}

// workersFigure returns a metric of the first node.
func (c *cluster) workersFigure(name string) float64 {
	c.t.Helper()
	r, err := http.Get("http://" + c.All[0].HTTP + "/metrics")
	check(c.t, err)
	defer r.Body.Close()
	page, err := io.ReadAll(r.Body)
	check(c.t, err)

	sum := 0.0
	series := regexp.MustCompile(`(?m)^ringfence_workers_` + name + `\b\S* (\S+)`)
	for _, m := range series.FindAllStringSubmatch(string(page), -1) {
		value, err := strconv.ParseFloat(m[1], 64)
		check(c.t, err)
		sum += value
	}
	return sum
}

const shortLetter = "Subject: hi\r\n\r\nhi\r\n"

func TestMistakesInTheEmailFlags(t *testing.T) {
	const domains = "--email-domains a.test "
	for flags, want := range map[string]string{
		"--lmtp 127.0.0.1:0":      "need --email-domains",
		"--email-domains @a.test": "is not a domain",
		"--lmtp 24":               "want HOST:PORT",
		"--lmtp-allow 10.0.0.1":   "needs --lmtp",

		"--lmtp 127.0.0.1:0 --lmtp-allow ::/0":              "anybody",
		"--email-relay smtps://127.0.0.1:1 --email-tls off": "excludes smtps",
		domains + "--email-relay smtp://a:b@127.0.0.1:1":    "has a password",
		domains + "--email-relay smtp://a@127.0.0.1:1":      "needs a password",
	} {
		for _, command := range []string{"up ", "gateway --workers "} {
			(&cluster{t: t}).run(2, "", strings.Fields(command+flags)...).says(want)
		}
	}
}

func TestMailWaitsWhileTheClusterIsDownOrHeld(t *testing.T) {
	slowtest.Only(t)
	relay, sent := startMailSink(t)
	c, lmtp := startArchive(t, "--email-relay", "smtp://"+relay)
	c.answers("", "/send", "sent")
	gateway := start(t, "", append([]string{"gateway", "--workers", "--web", "127.0.0.1:0",
		"--email-domains", "example.com", "--lmtp", "127.0.0.1:0"}, c.flags[2], c.flags[3],
		"--tls", c.TLS)...)
	gateway.wait("web port at ")
	atGateway := gateway.find(`LMTP at (\S+)\n`)
	for _, addr := range []string{lmtp, atGateway} {
		wantLMTP(t, addr, "archive", shortLetter, 250)
		wantLMTP(t, addr, "nobody", shortLetter, 550)
	}

	n := c.All[0]
	check(t, n.Stop(t.Context()))
	wantLMTP(t, atGateway, "nobody", shortLetter, 451)
	gateway.stop()

	restored := filepath.Join(t.TempDir(), "new")
	cmdtest.Run(t, "restore", "--data", restored, "--survivors", n.Dir, "--hold").Want(t, 0)
	n.Dir = restored
	check(t, c.Start(n))
	c.serving()
	wantLMTP(t, lmtp, "archive", shortLetter, 451)
	wantLMTP(t, lmtp, "nobody", shortLetter, 451)
	c.answers("", "/send", "E_INTERNAL_SERVER_ERROR")

	c.does("resume", "--yes")
	c.answers("", "/send", "sent")
	if got := sent.Load(); got != 2 {
		t.Errorf("the relay has got %d messages, want 2", got)
	}
	wantLMTP(t, lmtp, "archive", shortLetter, 250)
	c.answers("", "/deliveries", "3")
}

func TestFiftyLargeMessagesStayWithinTheBudget(t *testing.T) {
	slowtest.Only(t)
	const count = 50
	c, lmtp := startArchive(t, "--workers-budget", "256MiB")
	lines := strings.Repeat(strings.Repeat("x", 98)+"\r\n", email.MaxIncoming/100)
	letter := func(size int) string { return (shortLetter + lines)[:size-2] + "\r\n" }
	wantLMTP(t, lmtp, "archive", "X"+letter(email.MaxIncoming), 552)
	wantLMTP(t, lmtp, "archive", letter(email.MaxIncoming), 250)
	c.answers("", "/smallest", strconv.Itoa(email.MaxIncoming))

	large := letter(slowtest.Pick(1<<20, email.MaxIncoming))
	var senders sync.WaitGroup
	defer senders.Wait()
	for range count {
		senders.Go(func() {
			// On a busy machine, the wait for a turn can expire. A mail server then tries again.
			for range 5 {
				began := time.Now()
				if code, err := sendLMTP(lmtp, "archive", large); code == 250 {
					return
				} else if code != 451 || time.Since(began) < 3*time.Minute {
					t.Error(err)
					return
				}
			}
			t.Error("a message never gets its turn")
		})
	}

	// The time limit is for each message. The first one also waits for the upload of all.
	peak := 0.0
	for i := range count {
		cmdtest.EventuallyWithin(t, 5*patience, "the next message", func() bool {
			peak = max(peak, c.workersFigure("memory_bytes"))
			return t.Failed() || int(c.workersFigure("email_accepted_total")) > 1+i
		})
	}

	t.Logf("Workers used at most %.0f MiB", peak/(1<<20))
	if peak > c.workersFigure("budget_bytes") || c.workersFigure("isolates_broken_total") > 0 {
		t.Error("the messages have exceeded the budget, or broken an isolate")
	}
	c.answers("", "/smallest", strconv.Itoa(len(large)))
}

func TestAHangingRelayDelaysOnlySenders(t *testing.T) {
	slowtest.Only(t)
	relay, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer relay.Close()
	c, lmtp := startArchive(t, "--email-relay", "smtp://ann@"+relay.Addr().String())

	var senders sync.WaitGroup
	for range 40 {
		senders.Go(func() {
			if _, got, err := fetch(c.All[0], "", "/send"); got != "E_INTERNAL_SERVER_ERROR" {
				t.Errorf("send: got %q, %v", got, err)
			}
		})
	}
	hanging := []io.Closer{relay}
	for range 16 {
		conn, err := relay.Accept()
		check(t, err)
		hanging = append(hanging, conn)
	}

	wantLMTP(t, lmtp, "archive", shortLetter, 250)
	c.answers("", "/deliveries", "1")
	if c.workersFigure("email_failed_total") > 0 {
		t.Error("the others have waited until a sender gave up")
	}

	for _, conn := range hanging {
		conn.Close()
	}
	senders.Wait()
	report := c.refuses("doctor", "--json").says("workers-email-relay").out
	if strings.Contains(report+c.does("status", "--json").out+c.log.String(), "sesame") {
		t.Error("the password is shown")
	}
}

func TestWorkersCannotDeliverThroughTheLMTPPort(t *testing.T) {
	slowtest.Only(t)
	c, lmtp := startArchive(t, "--fetch-allow", "127.0.0.0/8")
	c.answers("", "/fetch/"+lmtp, "refused")
	c.answers("", "/connect/"+lmtp, "refused")
	c.answers("", "/connect/"+strings.Replace(lmtp, "127.0.0.1", "localhost", 1), "refused")

	// No node knows a proxy's address, nor that of a gateway on another machine.
	proxy := serveTCP(t, func(near net.Conn) {
		if far, err := net.Dial("tcp", lmtp); err == nil {
			defer far.Close()
			go io.Copy(far, near)
			io.Copy(near, far)
		}
	})
	c.answers("", "/fetch/"+proxy, "refused")
	c.answers("", "/deliver/"+proxy, "refused")
	foreign, _ := startMailSink(t)
	c.answers("", "/deliver/"+foreign, "true")

	wantLMTP(t, proxy, "archive", shortLetter, 250)
	c.answers("", "/deliveries", "1")
}
