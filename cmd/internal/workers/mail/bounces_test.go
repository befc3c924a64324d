package mail

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail/bounce"
)

// bounceCluster has the Worker desk, which gets all mail for example.com. It is also the relay.
type bounceCluster struct {
	key              []byte
	listed           string // an address that desk has besides its catch-all
	keyErr, relayErr error
	isMixed          bool // a member runs the previous release

	sent    []email.Message
	handled []email.Incoming
	reports []email.Bounce
}

func (c *bounceCluster) LoadBounceKey(_ context.Context, fresh []byte) ([]byte, error) {
	if c.key == nil && c.keyErr == nil {
		c.key = fresh
	}
	return c.key, c.keyErr
}

func (c *bounceCluster) IsUpgraded() bool { return !c.isMixed }

func (c *bounceCluster) ListWorkers(context.Context) ([]string, error) {
	return []string{"blog", "desk", "shop"}, nil
}

func (c *bounceCluster) FindWorker(context.Context, string) (string, error) { return "desk", nil }

func (c *bounceCluster) ListsEmail(_ context.Context, address string) (bool, error) {
	return address == c.listed, nil
}

func (c *bounceCluster) RunHandler(_ context.Context, m email.Incoming) error {
	c.handled = append(c.handled, m)
	return nil
}

func (c *bounceCluster) ReportBounce(_ context.Context, b email.Bounce) {
	c.reports = append(c.reports, b)
}

func (c *bounceCluster) Send(_ context.Context, m email.Message) error {
	if c.relayErr == nil {
		c.sent = append(c.sent, m)
	}
	return c.relayErr
}

func (c *bounceCluster) firstError() string { return c.reports[0].Errors()[0].Error() }

// process returns the Bounces of a new process.
func (c *bounceCluster) process(address string) *Bounces {
	return &Bounces{Address: address, Relay: c, Domains: email.Domains{"example.com"}, Cluster: c}
}

// sign returns the envelope sender of a message of desk.
func (c *bounceCluster) sign(t *testing.T, returnTo string) string {
	t.Helper()
	m := email.Message{From: "help@example.com", Worker: "desk", ReturnTo: returnTo}
	if err := c.process(bounceBase).Send(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	from := c.sent[0].From
	c.sent = nil
	return from
}

func receive(t *testing.T, b *Bounces, from, to, text string) error {
	if err := b.CheckRecipient(t.Context(), to); err != nil {
		return err
	}
	return b.ReceiveEmail(t.Context(),
		email.Incoming{From: from, To: to, Raw: strings.NewReader(text), Size: int64(len(text))})
}

const (
	bounceBase   = "bounces@example.com"
	plainBounce  = "X-Failed-Recipients: team@example.org\n\n552 5.2.2 Full\n"
	lostForward  = plainBounce + "--- A copy of it\nX-Loop: help@example.com team@example.org\n"
	delayedEmail = "Subject: Warning: delayed\n\n--- A copy of it\n" +
		"X-Loop: help@example.com team@example.org\n"
)

func TestOnlyTheFlagChangesTheEnvelopeOfAWorkersOwnMessage(t *testing.T) {
	c := &bounceCluster{keyErr: errors.New("no owner")}
	for _, e := range []struct{ flag, from string }{{"", "help@example.com"}, {bounceBase, ""}} {
		c.sent = nil
		err := c.process(e.flag).Send(t.Context(), email.Message{From: e.from})
		if err != nil || c.sent[0].From != e.from {
			t.Errorf("%+v: sent %+v, %v", e, c.sent, err)
		}
	}

	err := c.process(bounceBase).Send(t.Context(), email.Message{From: "help@example.com"})
	if !errors.Is(err, c.keyErr) || len(c.sent) != 1 {
		t.Errorf("without the key: sent %+v, %v", c.sent, err)
	}
}

// forward returns the envelope sender of a forward by a process without the flag.
func (c *bounceCluster) forward(t *testing.T, sender, receiver string) string {
	t.Helper()
	m := email.Message{From: receiver, Worker: "desk", ReturnTo: sender}
	if err := c.process("").Send(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	from := c.sent[0].From
	c.sent = nil
	return from
}

func TestAForwardReturnsToItsSenderWithoutTheFlag(t *testing.T) {
	long := strings.Repeat("a", 64)
	for _, e := range []struct{ sender, receiver, start string }{
		{"ann@example.org", "help@example.com", "help+b="},
		{"ann+x=y@example.org", "Help+42+b=7@Example.com", "Help+b="},
		{"ann@example.org", "o'neil.x@example.com", "o'neil.x+b="},
		{"ann@example.org", `"help+a b"@example.com`, "help+b="},
		{"ann@example.org", long + "@example.com", long + "+b="},
		{long + long + long + "@example.org", long + "@example.com", "bounces+b="},
		{"ann@example.org", "+15551234@example.com", "bounces+b="},
		{"ann@example.org", `"a b@c"@example.com`, "bounces+b="},
		{"ann@example.org", "a.+b@example.com", "bounces+b="},
	} {
		for _, fold := range []func(string) string{strings.Clone, strings.ToLower, strings.ToUpper} {
			c := new(bounceCluster)
			from := c.forward(t, e.sender, e.receiver)
			if !strings.HasPrefix(from, e.start) {
				t.Errorf("%+v: the envelope sender is %s", e, from)
			}

			err := receive(t, c.process(""), "", fold(from), lostForward)
			if err != nil || c.handled != nil || len(c.sent) != 1 || c.sent[0].From != "" ||
				!strings.EqualFold(c.sent[0].To[0], e.sender) || !c.reports[0].IsReturned {
				t.Errorf("%+v: got %v, %+v", e, err, c)
			}
		}
	}

	from := new(bounceCluster).forward(t, "ann@example.org", "help@bücher.test")
	if !strings.HasSuffix(from, "@xn--bcher-kva.test") {
		t.Errorf("a relay may convert the domain of %s", from)
	}
}

func TestAForwardKeepsItsEnvelopeUntilAllMembersAreUpgraded(t *testing.T) {
	c := &bounceCluster{isMixed: true}
	if from := c.forward(t, "ann@example.org", "help@example.com"); from != "help@example.com" {
		t.Errorf("the envelope sender is %s", from)
	}
	if from := c.sign(t, "ann@example.org"); !bounce.LooksSigned(from) {
		t.Errorf("with the flag, the envelope sender is %s", from)
	}
}

func TestAForgedBounceOfAForwardSendsNothing(t *testing.T) {
	c := new(bounceCluster)
	address := c.forward(t, "ann@example.org", "help@example.com")
	forged := strings.Replace(address, "=ann=", "=bob=", 1)
	err := receive(t, c.process(""), "", forged, lostForward)
	if err != nil || c.sent != nil || len(c.handled) != 1 || len(c.reports) != 1 ||
		c.reports[0].IsReturned {
		t.Errorf("got %v, %+v", err, c)
	}
}

func TestOnlyTheFlagKeepsANoticeFromAWorker(t *testing.T) {
	for flag, want := range map[string]string{"": "was returned", bounceBase: "of a Worker"} {
		c := new(bounceCluster)
		err := receive(t, c.process(flag), "", c.sign(t, "shop@example.com"), lostForward)
		if err != nil || !strings.Contains(c.firstError(), want) ||
			(c.sent == nil) != (flag != "") {
			t.Errorf("flag %q: got %v, %+v", flag, err, c)
		}
	}
}

func TestAProcessWithoutARelayLeavesABounceToAnother(t *testing.T) {
	c := new(bounceCluster)
	address := c.forward(t, "ann@example.org", "help@example.com")
	b := c.process("")
	b.Relay = nil
	if err := receive(t, b, "", address, lostForward); err == nil || isRejection(err) {
		t.Errorf("got %v, want a temporary failure", err)
	}
	if err := receive(t, c.process(""), "", address, lostForward); err != nil || len(c.sent) != 1 {
		t.Errorf("got %v, %+v", err, c)
	}
}

func TestABounceIsReturnedOrReportedAsLost(t *testing.T) {
	refusal := &email.Error{Code: "E_DELIVERY_FAILED"}
	for _, e := range []struct {
		returnTo, text string
		relayErr       error
		want           string
	}{
		{"", plainBounce, nil, "an email to team@example.org has bounced with status 5.2.2"},
		{"ann@example.org", lostForward, nil, "was returned"},
		{"ann@example.org", lostForward, refusal, "lost: the relay"},
		{strings.Repeat("a", 240) + "@example.org", lostForward, nil, "lost: the bounce address"},
	} {
		for _, flag := range []string{bounceBase, "", "other@example.com"} {
			c := new(bounceCluster)
			address := c.sign(t, e.returnTo)
			c.relayErr = e.relayErr
			err := receive(t, c.process(flag), "", address, e.text)
			if err != nil || c.handled != nil || len(c.reports) != 1 ||
				c.reports[0].Worker != "desk" || !strings.Contains(c.firstError(), e.want) {
				t.Fatalf("%q, flag %q: got %v, %+v", e.want, flag, err, c)
			}

			isReturned := len(c.sent) == 1 && c.sent[0].From == "" && c.sent[0].To[0] == e.returnTo
			if isReturned != (e.want == "was returned") {
				t.Errorf("%q, flag %q: sent %+v", e.want, flag, c.sent)
			}
		}
	}
}

func TestABounceWaitsForTheRelayAndTheKey(t *testing.T) {
	c := new(bounceCluster)
	address := c.sign(t, "ann@example.org")
	for _, fault := range []*error{&c.relayErr, &c.keyErr} {
		*fault = &email.Error{Code: "E_INTERNAL_SERVER_ERROR"}
		err := receive(t, c.process(bounceBase), "", address, lostForward)
		if err == nil || isRejection(err) || c.reports != nil {
			t.Errorf("got %v, and the reports %v", err, c.reports)
		}
	}

	err := receive(t, c.process(bounceBase), "ann@example.org", "help@example.com", "")
	if err != nil {
		t.Errorf("other mail waits too: %v", err)
	}
}

func TestTheBounceAddressPassesNothingElseOn(t *testing.T) {
	c := new(bounceCluster)
	address := c.sign(t, "ann@example.org")
	forged := strings.Replace(address, "=ann=", "=bob=", 1)
	for _, e := range []struct {
		from, to, text string
		isRejected     bool
	}{
		{"", forged, lostForward, true},
		{"", "Bounces@example.com", lostForward, true},
		{"", "bounces+x@example.com", lostForward, true},
		{"bob@example.org", address, "Subject: Buy this\n\n", true},
		{"bob@example.org", address, "Auto-Submitted: auto-replied\n\n", false},
		{"", address, delayedEmail, false},
	} {
		err := receive(t, c.process(bounceBase), e.from, e.to, e.text)
		if isRejection(err) != e.isRejected || len(c.sent)+len(c.handled)+len(c.reports) > 0 {
			t.Fatalf("%+v: got %v, %+v", e, err, c)
		}
	}

	err := receive(t, c.process(""), "", forged, plainBounce)
	if err != nil || len(c.handled) != 1 {
		t.Errorf("without the flag, the address is not an ordinary one: %v", err)
	}
}

func TestAWorkerKeepsTheAddressOfTheFlag(t *testing.T) {
	c := &bounceCluster{listed: bounceBase}
	address := c.sign(t, "ann@example.org")
	for _, to := range []string{bounceBase, "bounces+42@example.com"} {
		if err := receive(t, c.process(bounceBase), "bob@example.org", to, ""); err != nil {
			t.Errorf("%s: %v", to, err)
		}
	}

	err := receive(t, c.process(bounceBase), "", address, lostForward+"Message-ID:\n <7@a.test>\n")
	if err != nil || len(c.handled) != 2 || len(c.sent) != 1 {
		t.Fatalf("got %v, %+v", err, c)
	}
	if text := c.firstError(); !strings.Contains(text, "<7@a.test>") {
		t.Errorf("the report does not name the message: %s", text)
	}
}

func TestAHandlerSeesNoSignedSender(t *testing.T) {
	for returnTo, want := range map[string]string{"": "help@example.com", "a@b.test": "a@b.test"} {
		c := new(bounceCluster)
		from := c.sign(t, returnTo)
		err := receive(t, c.process(bounceBase), from, "b@example.com",
			"From: H <help@example.com>\n\n")
		if err != nil || c.handled[0].From != want {
			t.Errorf("got %+v, %v, want the sender %s", c.handled, err, want)
		}

		if again := c.sign(t, from); !bounce.LooksSigned(again) || strings.Count(again, "+") > 1 {
			t.Errorf("a second forward has the sender %s", again)
		}
	}
}

func TestTheBounceOfAnUnsignedForwardIsReportedAndHandled(t *testing.T) {
	for _, e := range []struct {
		from, to, text string
		reports        int
	}{
		{"", "Help@example.com", lostForward, 1},
		{"", "shop@example.com", lostForward, 0},
		{"", "help@example.com", plainBounce, 0},
		{"", "help@example.com", delayedEmail, 0},
		{"ann@example.org", "help@example.com", lostForward, 0},
	} {
		c := new(bounceCluster)
		err := receive(t, c.process(""), e.from, e.to, e.text)
		if err != nil || len(c.handled) != 1 || c.sent != nil || len(c.reports) != e.reports {
			t.Errorf("%+v: got %v, %+v", e, err, c)
		}
	}
}

func TestAnotherClusterReportsAndHandlesTheBounceOfAForward(t *testing.T) {
	address := new(bounceCluster).forward(t, "ann@example.org", "help@example.com")
	for _, key := range [][]byte{nil, []byte("its own")} {
		for text, reports := range map[string]int{lostForward: 1, plainBounce: 1, delayedEmail: 0} {
			c := &bounceCluster{key: key}
			err := receive(t, c.process(""), "", address, text)
			if err != nil || len(c.handled) != 1 || c.sent != nil || len(c.reports) != reports {
				t.Errorf("%q: got %v, %+v", text, err, c)
			}
		}
	}
}

func TestALoopOfBouncesEndsWhateverItsPath(t *testing.T) {
	c := new(bounceCluster)
	b := c.process("")
	for sent := 0; sent == len(c.handled); sent++ { // each run of the handler causes a message
		err := receive(t, b, "", "help@example.com", plainBounce)
		if err != nil || sent > maxRepeats {
			t.Fatalf("after %d messages: %v", sent, err)
		}
	}
	if len(c.reports) != 1 || !strings.Contains(c.firstError(), "stop sending") {
		t.Errorf("got the reports %v", c.reports)
	}

	err := b.Send(t.Context(), email.Message{From: "help@example.com",
		To: []string{"team@example.org"}})
	if err != nil || len(c.sent) != 1 {
		t.Errorf("other mail for the recipient has not left: %v", err)
	}
	if b.repeats.add("shop", "team@example.org", time.Now()) {
		t.Error("another Worker gets no bounces")
	}
	if b.repeats.add("desk", "team@example.org", time.Now().Add(time.Hour)) {
		t.Error("the limit outlasts an hour")
	}
}

func TestHealthyMailReachesTheHandlerInAnyNumber(t *testing.T) {
	for _, e := range []struct {
		from, format string
		count        int
	}{
		{"", "X-Failed-Recipients: reader%d@example.org\n\n", 10000},
		{"", "Subject: failure notice %d\n\n", 2 * maxRepeats},
		{"", plainBounce + "Alert %d\n", 500},
		{"shop@example.org", "Auto-Submitted: auto-replied\n\nInvoice %d\n", 2 * maxRepeats},
		{"ann@example.org", "Subject: Re: ticket %d\n\n", 2 * maxRepeats},
	} {
		c := new(bounceCluster)
		b := c.process("")
		for i := range e.count {
			err := receive(t, b, e.from, "help@example.com", fmt.Sprintf(e.format, i))
			if err != nil {
				t.Fatal(err)
			}
		}
		if len(c.handled) != e.count || c.reports != nil {
			t.Errorf("%+v: %d handled, %d reported", e, len(c.handled), len(c.reports))
		}
	}
}

func TestEveryFailedRecipientOfABounceIsKept(t *testing.T) {
	const text = "X-Failed-Recipients: ann@example.org, bob@example.org\n\n550 5.1.1 Unknown\n"
	c := new(bounceCluster)
	check(t, receive(t, c.process(bounceBase), "", c.sign(t, ""), text))
	want := "[an email to ann@example.org has bounced with status 5.1.1 " +
		"an email to bob@example.org has bounced with status 5.1.1]"
	if got := fmt.Sprint(c.reports[0].Errors()); got != want {
		t.Errorf("got %s", got)
	}
}

func TestABounceWithANewRecipientReachesTheHandler(t *testing.T) {
	c := new(bounceCluster)
	b := c.process("")
	for range maxRepeats {
		b.repeats.add("desk", "team@example.org", time.Now())
	}
	check(t, receive(t, b, "", "help@example.com",
		"X-Failed-Recipients: team@example.org, bob@example.org\n\n"))
	if len(c.handled) != 1 {
		t.Errorf("got %+v", c)
	}
}
