//go:build slow

package workerstest

import (
	"net"
	"net/textproto"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// mailDesk returns a Worker with one address. It rejects spam, and sends for each request.
func mailDesk(name string) files {
	return files{
		"wrangler.json": `{"name": "` + name + `", "main": "index.js", "send_email": [{"name": "EMAIL"}],
			"compatibility_date": "2025-09-01", "addresses": ["` + name + `@example.com"]}`,
		"index.js": `export default {
			email(message) {
				if (message.headers.get("Subject") == "spam") message.setReject("spam");
			},
			async fetch(request, env) {
				const note = { from: "a@example.com", to: "b@b.test", subject: "s", text: "t" };
				return new Response(await env.EMAIL.send(note).then(() => "sent", () => "refused"));
			},
		};`,
	}
}

func letterAbout(subject string) string { return "Subject: " + subject + "\r\n\r\nhi\r\n" }

// startMailDesk deploys the Worker desk to one node. Its relay answers each recipient with reply,
// and hangs up at once while that is empty.
func startMailDesk(t *testing.T) (_ *cluster, lmtp string, reply *atomic.Value) {
	reply = new(atomic.Value)
	reply.Store("250 ok")
	relay := serveTCP(t, func(conn net.Conn) {
		if reply.Load() == "" {
			return
		}
		c := textproto.NewConn(conn)
		c.PrintfLine("220 relay")
		for line, err := c.ReadLine(); err == nil && line != "QUIT"; line, err = c.ReadLine() {
			if strings.HasPrefix(line, "RCPT") {
				c.PrintfLine("%s", reply.Load())
				continue
			}
			if line == "DATA" {
				c.PrintfLine("354 continue")
				c.ReadDotBytes()
			}
			c.PrintfLine("250 ok")
		}
	})

	dir := t.TempDir()
	save(t, dir, mailDesk("desk"))
	free, err := local.FreeAddrs(1)
	check(t, err)
	c := startCluster(t, dir, 1, true, "slow", func(o *local.Options) {
		o.FirstFlags = []string{"--email-domains", "example.com", "--email-relay", "smtp://" + relay,
			"--lmtp", free[0].Listen}
	})
	c.does("deploy").lacks("no handler")
	return c, free[0].Listen, reply
}

func (c *cluster) startMailGateway() *process {
	gateway := start(c.t, "", append([]string{"gateway", "--workers", "--web", "127.0.0.1:0",
		"--email-domains", "example.com", "--lmtp", "127.0.0.1:0"}, c.flags[2], c.flags[3],
		"--tls", c.TLS)...)
	gateway.wait("web port at ")
	return gateway
}

func TestDoctorIgnoresTheOrdinaryTroubleOfEmail(t *testing.T) {
	t.Parallel()
	c, lmtp, reply := startMailDesk(t)
	for _, refusal := range []string{"550 5.1.1 no such user", "552 5.2.2 mailbox full",
		"452 4.2.2 over quota", "450 4.2.0 greylisted"} {
		reply.Store(refusal)
		for range 5 {
			c.answers("", "/", "refused")
		}
		c.does("doctor")
	}
	for range 5 { // greylisting with a code that could also be that of an outage
		reply.Store("451 4.7.1 try again later")
		c.answers("", "/", "refused")
		reply.Store("250 ok")
		c.answers("", "/", "sent")
	}

	const forged = "Subject: Undelivered\r\nContent-Type: multipart/report; " +
		"report-type=delivery-status; boundary=b\r\n\r\n--b\r\n" +
		"Content-Type: message/delivery-status\r\n\r\nAction: failed\r\nStatus: 5.2.2\r\n--b\r\n" +
		"Content-Type: message/rfc822\r\n\r\nX-Loop: desk@example.com b@b.test\r\n\r\nhi\r\n--b--\r\n"
	for range 5 {
		wantLMTP(t, lmtp, "dseck", shortLetter, 550)
		wantLMTP(t, lmtp, "desk", letterAbout("spam"), 550)
		check(t, sendBounceLMTP(lmtp, forged))
	}
	c.does("doctor")
}

func sendBounceLMTP(addr, text string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	return smtp.NewClientLMTP(conn).SendMail("", []string{"desk@example.com"},
		strings.NewReader(text))
}

func TestDoctorReportsARefusingRelayUntilItsRepair(t *testing.T) {
	t.Parallel()
	c, _, reply := startMailDesk(t)
	for _, refusal := range []string{"451 4.3.5 <b@b.test>: Server configuration problem",
		"550 relay not permitted"} {
		reply.Store(refusal)
		for range 10 {
			c.answers("", "/", "refused")
		}
		c.refuses("doctor", "--json").says("workers-email-relay", "from the Worker desk").
			lacks("b@b.test|workers-failing")

		reply.Store("250 ok")
		c.answers("", "/", "sent")
		c.does("doctor")
	}

	// The probe sees this repair, so it needs no message.
	reply.Store("")
	for range 10 {
		c.answers("", "/", "refused")
	}
	c.awaitOutput(true, "Workers cannot send email", "doctor")
	reply.Store("250 ok")
	c.awaitOutput(false, "Workers cannot send email", "doctor")
}

func TestDoctorReportsTheWorkerThatDefersItsEmail(t *testing.T) {
	t.Parallel()
	c, lmtp, _ := startMailDesk(t)
	atGateway := c.startMailGateway().find(`LMTP at (\S+)\n`)

	for addr, place := range map[string]string{lmtp: "on node", atGateway: "on gateway"} {
		save(t, c.project, mailDesk("bills"))
		save(t, c.project, files{"index.js": "export default {}"})
		c.does("deploy", "--host", "none").says("bills has email addresses but no handler")
		for i := range 20 {
			wantLMTP(t, addr, "bills", letterAbout(strconv.Itoa(i)), 451)
		}
		wantLMTP(t, addr, "desk", shortLetter, 250)
		c.awaitOutput(true, "20 of the last 20 deliveries to the Worker bills have failed "+place,
			"doctor")
		c.refuses("doctor", "--json").says("workers-email-deferred").lacks("at --lmtp|workers-failing")

		save(t, c.project, mailDesk("bills"))
		c.does("deploy", "--host", "none").lacks("no handler")
		c.awaitOutput(false, "is deferred", "doctor")
	}
}

func TestDoctorReportsOnlyAddressesThatHaveLostTheirPort(t *testing.T) {
	t.Parallel()
	c, _, _ := startMailDesk(t)
	c.does("deploy", "--email-address", "desk@example.com,never@example.net")
	const problem = "no node or gateway takes mail for desk@example.com of"
	awaitProblem := func() {
		cmdtest.EventuallyWithin(t, 2*patience, problem, func() bool {
			out, _ := program(t, c.project, append([]string{"doctor"}, c.flags...)...).Output()
			return strings.Contains(string(out), problem)
		})
		c.refuses("doctor", "--json").says("workers-email-unserved").lacks("never@")
	}

	check(t, c.All[0].Stop(t.Context()))
	c.FirstFlags = c.FirstFlags[:4] // without --lmtp
	check(t, c.Start(c.All[0]))
	c.serving()
	awaitProblem()
	gateway := c.startMailGateway()
	c.awaitOutput(false, "takes mail", "doctor")
	gateway.stop()
	c.does("doctor") // it may only be restarting

	// Whoever has turned email off follows the other advice, and keeps the key in the file.
	awaitProblem()
	c.does("deploy", "--email-address", "none")
	c.does("deploy").says("Email addresses: desk@example.com")
	c.does("doctor")
}
