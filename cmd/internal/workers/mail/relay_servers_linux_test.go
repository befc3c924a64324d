//go:build slow

package mail

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net"
	"net/http/httptest"
	"net/textproto"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Both servers demand TLS and a proper name in each greeting, and relay only after a login. Of
// their own users, nobody is unknown, policy needs a dead service, and grey is greylisted.
const (
	plainPort  = "587"  // offers AUTH PLAIN
	loginPort  = "2587" // offers only AUTH LOGIN
	smtpsPort  = "465"
	narrowPort = "3587" // allows three connections
)

var postfixFiles = map[string]string{
	"etc/main.cf": `compatibility_level = 3.6
queue_directory = DIR/queue
data_directory = DIR/data
maillog_file = DIR/log
maillog_file_prefixes = DIR
myhostname = mx.example.com
mydestination = example.com
mynetworks =
alias_maps =
local_recipient_maps = inline:{a=yes}
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
smtpd_peername_lookup = no
default_transport = discard
in_flow_delay = 0
message_size_limit = 100000
header_checks = regexp:{{/^Subject: spam/ REJECT}}
smtpd_tls_security_level = encrypt
smtpd_tls_chain_files = DIR/tls.pem
smtpd_sasl_auth_enable = yes
smtpd_sasl_local_domain = example.com
cyrus_sasl_config_path = DIR/etc/sasl
smtpd_delay_reject = no
smtpd_helo_restrictions = reject_invalid_helo_hostname, reject_non_fqdn_helo_hostname
smtpd_relay_restrictions = permit_sasl_authenticated, reject_unauth_destination
smtpd_restriction_classes = dead
dead = check_policy_service inet:127.0.0.1:9
smtpd_policy_service_try_limit = 1
smtpd_recipient_restrictions = reject_non_fqdn_recipient, check_recipient_access
  inline:{policy@example.com=dead, {grey@example.com=450 4.2.0 Greylisted}}
smtpd_reject_unlisted_sender = yes
smtpd_client_event_limit_exceptions =
`,
	"etc/sasl/smtpd.conf": "sasldb_path: DIR/sasldb\nmech_list: PLAIN\n",
	"etc/sasl/login.conf": "sasldb_path: DIR/sasldb\nmech_list: LOGIN\n",
	"start": `export MAIL_CONFIG=DIR/etc
mkdir queue
echo -n '` + password + `' | saslpasswd2 -p -c -f sasldb -u example.com ann
chmod 644 sasldb
grep -v '^smtp .*inet' /etc/postfix/master.cf.proto >etc/master.cf
cat >>etc/master.cf <<END
` + plainPort + ` inet n - n - - smtpd
` + loginPort + ` inet n - n - - smtpd -o smtpd_sasl_path=login
` + smtpsPort + ` inet n - n - - smtpd -o smtpd_tls_wrappermode=yes
` + narrowPort + ` inet n - n - - smtpd -o smtpd_client_connection_count_limit=3
END
postconf -F '*/*/chroot = n'
touch -d yesterday etc/* # Postfix waits until new files have settled
postfix start-fg
`}

var eximFiles = map[string]string{
	"exim.conf": `primary_hostname = mx.example.com
spool_directory = DIR/spool
log_file_path = DIR/spool/%slog
keep_environment =
local_interfaces = 127.0.0.1
daemon_smtp_ports = ` + plainPort + `:` + loginPort + `:` + smtpsPort + `:` + narrowPort + `
tls_on_connect_ports = ` + smtpsPort + `
tls_certificate = DIR/tls.pem
smtp_accept_max_per_host = ${if eq{$received_port}{` + narrowPort + `}{3}{20}}
message_size_limit = 100000
queue_only
acl_smtp_helo = helo
acl_smtp_rcpt = rcpt
acl_smtp_data = data

begin acl
helo:
  drop condition = ${if eq{$sender_helo_name}{localhost}}
  accept
rcpt:
  require encrypted = *
  require verify = sender
  defer local_parts = policy
        condition = ${readsocket{inet:127.0.0.1:9}{}}
  defer local_parts = grey
        message = Greylisted, try again later
  accept authenticated = *
         domains = !example.com
  require message = relay not permitted
          domains = example.com
  require verify = recipient
  accept
data:
  deny condition = ${if eq{$h_subject:}{spam}}
       message = Classified as spam (score 12.0)
  accept

begin routers
known:
  driver = redirect
  condition = ${if !eq{$local_part}{nobody}}
  data = :blackhole:

begin authenticators
plain:
  driver = plaintext
  public_name = PLAIN
  server_advertise_condition = ${if !eq{$received_port}{` + loginPort + `}}
  server_prompts = :
  server_condition = ${if eq{$auth2:$auth3}{ann:` + password + `}}
login:
  driver = plaintext
  public_name = LOGIN
  server_prompts = User Name : password
  server_condition = ${if eq{$auth1:$auth2}{ann:` + password + `}}
`,
	// Exim needs its user, which only this mount namespace gets.
	"start": `mkdir -m 777 spool
ln -sf spool/mainlog log
echo 'Debian-exim:x:64025:64025::/:/bin/false' | cat /etc/passwd - >passwd
echo 'Debian-exim:x:64025:' | cat /etc/group - >group
mount --bind passwd /etc/passwd
mount --bind group /etc/group
exim4 -C DIR/exim.conf -bdf
`}

// A mailServer is a real relay, with its own files and process IDs.
type mailServer struct {
	dir   string
	roots *x509.CertPool
}

// startMailServer saves the files and runs the script "start". Call it after cmdtest.Isolate.
func startMailServer(t *testing.T, files map[string]string) mailServer {
	dir, err := os.MkdirTemp("", "relay") // its user cannot enter t.TempDir
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	check(t, os.Chmod(dir, 0o755))
	save := func(name, text string) {
		check(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	for name, text := range files {
		save(name, strings.ReplaceAll(text, "DIR", dir))
	}

	site := httptest.NewTLSServer(nil) // for its certificate
	site.Close()
	key, err := x509.MarshalPKCS8PrivateKey(site.TLS.Certificates[0].PrivateKey)
	check(t, err)
	save("tls.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))+
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: site.Certificate().Raw})))
	s := mailServer{dir, x509.NewCertPool()}
	s.roots.AddCert(site.Certificate())

	c := exec.Command("unshare", "--mount", "--pid", "--kill-child", "sh", "-e", "start")
	c.Dir = dir
	local.BindToParent(c)
	running := cmdtest.Start(t, c, nil)
	t.Cleanup(func() {
		if t.Failed() {
			log := s.log()
			t.Logf("%s\n%s", running, log[max(len(log)-4000, 0):])
		}
	})
	cmdtest.Eventually(t, "the server to start", func() bool {
		running.CheckRunning(t)
		return strings.Contains(s.log(), "daemon started")
	})
	return s
}

func (s mailServer) log() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, "log")) // it is missing at first
	return string(text)
}

func (s mailServer) client(port, user, password string) *Relay {
	to := Endpoint{Host: "127.0.0.1", Port: port, User: user, Password: password}
	if port == smtpsPort {
		to.Security = ImplicitTLS
	}
	r := NewRelay(to, slog.New(slog.DiscardHandler))
	r.tls.RootCAs = s.roots
	return r
}

func TestPostfixServesAsTheRelay(t *testing.T) {
	slowtest.Step(t, "postfix")
	if cmdtest.Isolate(t) {
		s := startMailServer(t, postfixFiles)
		s.testRefusals(t, "554 5.7.1", "451 4.3.5", "550 5.1.1")
		s.testDeliveries(t, "status=sent", "Connection concurrency limit exceeded")
	}
}

func TestEximServesAsTheRelay(t *testing.T) {
	slowtest.Step(t, "postfix")
	if cmdtest.Isolate(t) {
		s := startMailServer(t, eximFiles)
		s.testRefusals(t, "550 relay not permitted", "451 Temporary local problem",
			"550 Unrouteable address")
		s.testDeliveries(t, " <= ", "too many connections")
	}
}

// testRefusals takes the server's replies to a stranger, without its policy service, and for an
// unknown user.
func (s mailServer) testRefusals(t *testing.T, denied, dead, unknown string) {
	c, err := textproto.Dial("tcp", net.JoinHostPort("127.0.0.1", plainPort))
	check(t, err)
	_, _, err = c.ReadResponse(220)
	check(t, err)
	check(t, c.PrintfLine("EHLO localhost"))
	if _, _, err := c.ReadResponse(5); err != nil {
		t.Errorf("the server does not check names: %v", err)
	}
	c.Close()

	member := s.client(plainPort, "ann", password)
	for _, c := range []struct {
		relay          *Relay
		from, to, text string
		want           string
		isOfMessage    bool
	}{
		{relay: s.client(plainPort, "ann", "wrong"), want: "the login: it answers 535"},
		{relay: s.client(loginPort, "ann", "wrong"), want: "the login: it answers 535"},
		{relay: s.client(plainPort, "", ""), want: denied},
		{to: "policy@example.com", want: dead},
		{from: "nobody@example.com", want: "Sender"},
		{to: "nobody@example.com", want: unknown, isOfMessage: true},
		{to: "grey@example.com", want: "Greylisted", isOfMessage: true},
		{to: "b", want: "a recipient with 50", isOfMessage: true},
		{to: "b@example..org", want: "a recipient with 501", isOfMessage: true},
		{text: "Subject: spam\r\n\r\nhi", want: "the message with 550", isOfMessage: true},
		{text: strings.Repeat("\r\nlong", 30000), want: "552", isOfMessage: true},
	} {
		err := cmp.Or(c.relay, member).Send(t.Context(), email.Message{
			From: cmp.Or(c.from, "a@example.net"), To: []string{cmp.Or(c.to, "b@example.org")},
			Raw: []byte(cmp.Or(c.text, "Subject: hi\r\n\r\nhi"))})
		e, ok := errors.AsType[*email.Error](err)
		if !ok || !strings.Contains(e.Text, c.want) || e.IsOfMessage != c.isOfMessage {
			t.Errorf("got %#v, want %q", e, c.want)
		}
		t.Log(err)
	}
}

// testDeliveries takes what the server logs for each message, and for a connection too many.
func (s mailServer) testDeliveries(t *testing.T, accepted, full string) {
	total := 0
	for _, c := range []struct {
		port  string
		count int
	}{{narrowPort, 10}, {narrowPort, 100}, {plainPort, 1}, {loginPort, 1}, {smtpsPort, 1}} {
		r := s.client(c.port, "ann", password)
		if sent := sendAtOnce(t.Context(), r, c.count); sent != c.count {
			t.Fatalf("port %s took %d of %d messages", c.port, sent, c.count)
		}
		total += c.count
	}

	count := func(text string) int { return strings.Count(s.log(), text) }
	cmdtest.Eventually(t, "the log", func() bool { return count(accepted) >= total })
	got, refused := count(accepted), count(full)
	if got != total || refused == 0 {
		t.Errorf("want %d messages, and some refused connections", total)
	}
	t.Logf("%d messages arrived, and %d connections were refused", got, refused)
}
