//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net"
	"net/mail"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const bounceAddress = "bounces@example.com"

// A mailSite is a node and its Postfix for example.com, and the mail server of all other domains.
type mailSite struct {
	*cluster
	postfix postfix

	mu        sync.Mutex
	delivered []outsideMessage
}

// An outsideMessage has reached a mailbox of another domain.
type outsideMessage struct {
	from, to string // the envelope
	header   mail.Header
	body     string
}

// startMailSite returns nil in the process that only waits for the test's network namespace.
// bounces is the value of --email-bounces, and settings are further arguments of postconf.
func startMailSite(t *testing.T, bounces string, settings ...string) *mailSite {
	slowtest.Step(t, "postfix")
	if !cmdtest.Isolate(t) {
		return nil
	}

	s := new(mailSite)
	ln, err := net.Listen("tcp", "127.0.0.1:2525")
	check(t, err)
	outside := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) {
		return &outsideSession{site: s}, nil
	}))
	outside.Domain = "mx.example.org"
	go outside.Serve(ln)
	t.Cleanup(func() { outside.Close() })

	settings = append(settings, "default_transport = smtp:[127.0.0.1]:2525",
		"smtp_dns_support_level = disabled", "recipient_delimiter = +")
	recipe := pagetest.FindPart(t, pagetest.Read(t, manual+"email.md"), "postfix")
	s.postfix = startPostfix(t, recipe+"\npostconf '"+strings.Join(settings, "' '")+"'")

	s.cluster = startCluster(t, t.TempDir(), 1, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--shards", "2", "--email-domains", "example.com",
			"--email-relay", "smtp://127.0.0.1:25", "--lmtp", "127.0.0.1:7424")
		if bounces != "" {
			o.Flags = append(o.Flags, "--email-bounces", bounces)
		}
	})
	return s
}

// deployHandler deploys a Worker whose handler email has the parameters m and env.
func (s *mailSite) deployHandler(worker, address, body string) {
	save(s.t, s.project, files{
		"wrangler.json": fmt.Sprintf(`{"name": %q, "main": "index.js", "addresses": [%q],
			"compatibility_date": "2025-09-01", "send_email": [{"name": "EMAIL"}]}`,
			worker, address),
		"index.js": "export default { async email(m, env) {" + body + "} };"})
	s.does("deploy", "--host", "none")
}

// write sends a person's message. fields are further lines of its header.
func (s *mailSite) write(from, to, subject string, fields ...string) {
	s.t.Helper()
	fields = append(fields, "From: "+from, "To: "+to, "Subject: "+subject,
		"Message-ID: <"+subject+"@example.org>")
	check(s.t, sendSMTP(from, to, strings.Join(fields, "\n")+"\n\nhi\n"))
}

// settle waits until Postfix's queue is empty, and returns how many messages it has had. Handlers
// and outsideSession answer a message before they acknowledge it, so no further one can follow.
func (s *mailSite) settle() (messages int) {
	s.t.Helper()
	cmdtest.EventuallyWithin(s.t, 2*patience, "an empty queue", func() bool {
		log := s.postfix.log()
		messages = strings.Count(log, ": message-id=")
		if strings.Count(log, ": removed") < messages {
			return false
		}
		config := filepath.Join(s.postfix.dir, "etc")
		queue, err := exec.Command("postqueue", "-j", "-c", config).Output()
		check(s.t, err)
		return len(queue) == 0 && s.postfix.log() == log
	})
	return messages
}

func (s *mailSite) mailbox(address string) []outsideMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.delivered),
		func(m outsideMessage) bool { return m.to != address })
}

func (s *mailSite) keptErrors(worker string) ran {
	return s.does("tail", worker, "--since", "1h", "--no-follow")
}

// outsideSession refuses the mailboxes whose names begin with full. The mailbox away answers the
// author of every message, even of an automatic one.
type outsideSession struct {
	site     *mailSite
	from, to string
}

func (*outsideSession) Reset()        {}
func (*outsideSession) Logout() error { return nil }

func (s *outsideSession) Mail(from string, _ *smtp.MailOptions) error {
	s.from = from
	return nil
}

func (s *outsideSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	if strings.HasPrefix(to, "full") {
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 2, 2},
			Message: "the mailbox is full"}
	}
	s.to = to
	return nil
}

func (s *outsideSession) Data(r io.Reader) error {
	m, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(m.Body)
	if err != nil {
		return err
	}

	s.site.mu.Lock()
	s.site.delivered = append(s.site.delivered,
		outsideMessage{s.from, s.to, m.Header, string(body)})
	s.site.mu.Unlock()

	if s.to != "away@example.org" {
		return nil
	}
	author, err := mail.ParseAddress(m.Header.Get("From"))
	if err != nil {
		return err
	}
	return sendSMTP(s.to, author.Address, fmt.Sprintf("From: %s\nSubject: Out of office\n"+
		"Auto-Submitted: auto-replied\nIn-Reply-To: %s\nReferences: %[2]s\n\nBack soon.\n", s.to,
		m.Header.Get("Message-ID")))
}
