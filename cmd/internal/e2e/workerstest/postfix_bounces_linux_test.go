//go:build slow

package workerstest

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/ringfence/ringfence/cmd/internal/workers/mail/bounce"
	nodevault "github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/transport/client"
)

const forwards = 200

// forwardThroughKills forwards messages, of which the destination refuses a fifth. It checks those
// that are delivered, and returns the numbers of the others.
func (s *mailSite) forwardThroughKills() (refused []int) {
	s.deployHandler("desk", "*@example.com", `
		if (!m.from) return void await env.EMAIL.send({ from: "desk@example.com",
			to: "log@example.org", subject: "a bounce", text: "for " + m.to });
		const n = m.headers.get("Subject");
		await m.forward((n % 5 ? "team" : "full") + n + "@example.org");`)

	const toNode = "relay=127.0.0.1[127.0.0.1]:7424"
	for i := range forwards {
		s.write(fmt.Sprintf("c%d@example.org", i), "help@example.com", strconv.Itoa(i))
		if i == forwards/4 || i == forwards*3/4 { // while bounces are under way
			s.postfix.await(toNode, i/2)
			s.postfix.await("non-delivery notification", i/10)
			s.All[0].Kill()
			check(s.t, s.Start(s.All[0]))
			s.serving()
		}
	}
	s.settle()

	for i := range forwards {
		if i%5 == 0 {
			refused = append(refused, i)
		} else if len(s.mailbox(fmt.Sprintf("team%d@example.org", i))) == 0 {
			s.t.Errorf("forward %d was not delivered", i)
		}
	}
	return refused
}

func TestPostfixReturnsRefusedForwards(t *testing.T) {
	testForwardsReturn(t, startMailSite(t, bounceAddress), "bounces+b=")
}

func TestPostfixReturnsRefusedForwardsWithoutTheFlag(t *testing.T) {
	testForwardsReturn(t, startMailSite(t, ""), "help+b=")
}

func testForwardsReturn(t *testing.T, s *mailSite, senderStart string) {
	if s == nil {
		return
	}

	for _, i := range s.forwardThroughKills() {
		got := s.mailbox(fmt.Sprintf("c%d@example.org", i))
		if len(got) == 0 || got[0].from != "" || !strings.Contains(got[0].body, "Status: 5.2.2") ||
			!strings.Contains(got[0].body, fmt.Sprintf("Subject: %d\r\n", i)) {
			t.Errorf("the sender of forward %d has got %+v", i, got)
		}
	}
	if got := len(s.mailbox("log@example.org")); got > 0 {
		t.Errorf("the handler has got %d bounces", got)
	}
	s.keptErrors("desk").says(`a forward to full195@example.org has bounced with status 5\.2\.2, ` +
		`and was returned`)
	if from := s.mailbox("team1@example.org")[0].from; !strings.HasPrefix(from, senderStart) {
		t.Errorf("a forward has the sender %s", from)
	}
	s.does("doctor")
}

func TestPostfixRelaysNothingForAnInvalidBounceAddress(t *testing.T) {
	s := startMailSite(t, bounceAddress, "address_verify_poll_delay = 1s",
		"address_verify_poll_count = 30", "unverified_recipient_reject_code = 550",
		"smtpd_recipient_restrictions = check_recipient_access "+
			"inline:{example.com=reject_unverified_recipient}")
	if s == nil {
		return
	}
	s.deployHandler("desk", "*@example.com", `await m.forward("team@example.org");`)
	s.write("ann@example.org", "help@example.com", "help")
	s.settle()
	valid := s.mailbox("team@example.org")[0].from

	c, err := client.Dial(t.Context(), s.Servers(), nil)
	check(t, err)
	defer c.Close()
	key, err := nodevault.NewClient(c, nodevault.Email).Get(t.Context(), "bounce-key")
	check(t, err)
	sign := func(days int) string {
		return bounce.Key(key.Value).Sign(bounceAddress, "desk", "ann@example.org",
			time.Now().AddDate(0, 0, -days))
	}

	const text = "X-Failed-Recipients: team@example.org\n\n552 Full\n"
	forged := strings.Replace(valid, "=ann=", "=bob=", 1)
	for _, to := range []string{forged, sign(15), bounceAddress} {
		err := sendSMTP("", to, text)
		if reply, ok := errors.AsType[*smtp.SMTPError](err); !ok || reply.Code != 550 {
			t.Errorf("%s: got %v, want 550", to, err)
		}
	}
	for _, to := range []string{valid, strings.ToUpper(sign(10))} {
		check(t, sendSMTP("", to, text))
	}
	s.settle()

	for address, want := range map[string]int{"ann@example.org": 1, "ANN@EXAMPLE.ORG": 1,
		"bob@example.org": 0, "team@example.org": 1} {
		if got := len(s.mailbox(address)); got != want {
			t.Errorf("%s has got %d messages, want %d", address, got, want)
		}
	}
}

func TestPostfixCarriesTheFirstSenderThroughTwoWorkers(t *testing.T) {
	s := startMailSite(t, bounceAddress)
	if s == nil {
		return
	}
	s.deployHandler("desk", "help@example.com", `await m.forward("sales@example.com");`)
	s.deployHandler("sales", "sales@example.com", `
		await m.reply({ from: "sales@example.com", subject: "Thanks", text: m.from });
		await m.forward("full@example.org");`)
	s.write("ann@example.org", "help@example.com", "help")
	s.settle()

	got := map[bool]string{}
	for _, m := range s.mailbox("ann@example.org") {
		got[m.from == ""] += m.body
	}
	if strings.TrimSpace(got[false]) != "ann@example.org" || !strings.Contains(got[true], "5.2.2") {
		t.Errorf("the sender has got the reply %q, and the notice %q", got[false], got[true])
	}
	s.keptErrors("sales").says("was returned")
}
