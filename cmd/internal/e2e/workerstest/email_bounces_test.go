package workerstest

import (
	"errors"
	"net"
	"net/textproto"
	"path/filepath"
	"strings"
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestBouncesReachGatewaysAndRestoredClusters(t *testing.T) {
	slowtest.Only(t)
	senders := make(chan string, 1)
	relay := serveTCP(t, func(conn net.Conn) {
		c := textproto.NewConn(conn)
		c.PrintfLine("220 relay")
		for line, err := c.ReadLine(); err == nil && line != "QUIT"; line, err = c.ReadLine() {
			if sender, ok := strings.CutPrefix(line, "MAIL FROM:"); ok {
				senders <- strings.Trim(sender, "<>")
			} else if line == "DATA" {
				c.PrintfLine("354 continue")
				c.ReadDotBytes()
			}
			c.PrintfLine("250 ok")
		}
	})
	c, lmtp := startArchive(t, "--email-relay", "smtp://"+relay,
		"--email-bounces", "bounces@example.com")
	c.answers("", "/send", "sent")

	signed := <-senders
	deliverBounce := func(addr, recipient string) error {
		conn, err := net.Dial("tcp", addr)
		check(t, err)
		defer conn.Close()
		return smtp.NewClientLMTP(conn).SendMail("", []string{signed},
			strings.NewReader("X-Failed-Recipients: "+recipient+"\n\n552 5.2.2 Full\n"))
	}
	wantReport := func(addr, recipient string) {
		check(t, deliverBounce(addr, recipient))
		cmdtest.EventuallyWithin(t, patience, "a kept error", func() bool {
			return strings.Contains(c.does("tail", "archive", "--since", "1h", "--no-follow").out,
				"an email to "+recipient+" has bounced with status 5.2.2")
		})
	}

	gateway := start(t, "", "gateway", "--workers", "--web", "127.0.0.1:0", "--email-domains",
		"example.com", "--lmtp", "127.0.0.1:0", c.flags[2], c.flags[3], "--tls", c.TLS)
	gateway.wait("web port at ")
	wantReport(gateway.find(`LMTP at (\S+)\n`), "ann@b.test")
	gateway.stop()

	n := c.All[0]
	check(t, n.Stop(t.Context()))
	restored := filepath.Join(t.TempDir(), "new")
	cmdtest.Run(t, "restore", "--data", restored, "--survivors", n.Dir, "--hold").Want(t, 0)
	n.Dir = restored
	check(t, c.Start(n))
	c.serving()
	reply, ok := errors.AsType[*smtp.SMTPError](deliverBounce(lmtp, "bob@b.test"))
	if !ok || reply.Code != 451 || !strings.Contains(reply.Message, "on hold") {
		t.Errorf("on hold: got %v", reply)
	}

	c.does("resume", "--yes")
	wantReport(lmtp, "bob@b.test")
}
