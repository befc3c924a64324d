package nodecmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail"
	"github.com/ringfence/ringfence/transport/saved"
)

// emailFlags name the operator's mail servers.
type emailFlags struct {
	url, tls, passwordFile, lmtp string
	bounces                      string // check cleans it
	domainList, peerList         []string

	// check sets these.
	relay   *mail.Endpoint // nil without --email-relay
	domains email.Domains  // nil only if no flag is given
	peers   []netip.Prefix
}

func (f *emailFlags) add(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.domainList, "email-domains", nil,
		"`domains` that Workers may send email from, and receive it for; required by the other "+
			"email and LMTP flags")
	c.Flags().StringVar(&f.url, "email-relay", "",
		"`URL` of the relay for outgoing email: smtp://[USER@]HOST:PORT, or smtps://")
	c.Flags().StringVar(&f.passwordFile, "email-password-file", "",
		"`file` with the password of the relay's user (default: $"+shell.EmailPasswordEnv+")")
	c.Flags().StringVar(&f.tls, "email-tls", "",
		"STARTTLS to the relay: required or off (default: required, except on loopback)")
	c.Flags().StringVar(&f.bounces, "email-bounces", "",
		"unused `address` in --email-domains that takes the bounces of all outgoing email "+
			"(default: those of send and reply reach the sender's handler)")
	c.Flags().StringVar(&f.lmtp, "lmtp", "",
		"`address` at which your mail server delivers email for Workers (default: off)")
	c.Flags().StringArrayVar(&f.peerList, "lmtp-allow", nil,
		"`ranges` of the mail servers that may connect to --lmtp, besides loopback")
}

// check does not read the password: setup checks the flags before it writes that file.
func (f *emailFlags) check(c *cobra.Command) error {
	checks := []func() error{f.checkRelay, f.checkLMTP, f.checkDomains, f.checkBounces}
	for _, check := range checks {
		if err := check(); err != nil {
			return shell.Usagef(c, "%v", err)
		}
	}
	return nil
}

func (f *emailFlags) checkRelay() (err error) {
	if f.url == "" && f.tls+f.passwordFile != "" {
		return errors.New("--email-tls and --email-password-file need --email-relay")
	} else if f.url == "" {
		return nil
	}
	if f.relay, err = mail.ParseEndpoint(f.url); err != nil {
		return fmt.Errorf("--email-relay: %w", err)
	}
	if f.relay.User == "" && f.passwordFile != "" {
		return errors.New("--email-password-file needs a user, as in " +
			"--email-relay smtp://USER@HOST:587")
	}

	switch isImplicit := f.relay.Security == mail.ImplicitTLS; {
	case f.tls == "", f.tls == "required" && isImplicit:
	case f.tls == "required":
		f.relay.Security = mail.StartTLS
	case f.tls != "off":
		return fmt.Errorf("--email-tls %.60q: want required or off", f.tls)
	case isImplicit:
		return errors.New("--email-tls off excludes smtps://; write smtp://")
	default:
		f.relay.Security = mail.Plaintext
	}
	return nil
}

func (f *emailFlags) checkLMTP() error {
	if f.lmtp == "" && f.peerList != nil {
		return errors.New("--lmtp-allow needs --lmtp")
	}
	if f.lmtp != "" && LMTPPort(f.lmtp) < 0 {
		return fmt.Errorf("--lmtp %.60q: want HOST:PORT, such as 127.0.0.1:7424; Postfix calls "+
			"that lmtp:inet:[127.0.0.1]:7424", f.lmtp)
	}

	for _, entry := range splitEntries(f.peerList) {
		p := parseRange(entry)
		if p.Bits() == 0 {
			return fmt.Errorf("--lmtp-allow: %s would let anybody forge email; list only your "+
				"mail servers", entry)
		} else if !p.IsValid() {
			return fmt.Errorf("--lmtp-allow: %.60q is not an IP address or range; write it like "+
				"10.0.0.2,10.0.5.0/24", entry)
		}
		f.peers = append(f.peers, p)
	}
	return nil
}

// LMTPPort returns the port that a node binds for a value of --lmtp, or -1 if there is none. Like
// net.Listen, it accepts the name of a service.
func LMTPPort(addr string) int {
	_, service, _ := net.SplitHostPort(addr)
	port, err := net.LookupPort("tcp", service)
	if err != nil || service == "" {
		return -1
	}
	return port
}

var domainName = regexp.MustCompile(`^[a-z0-9-]+(\.[a-z0-9-]+)*$`)

func (f *emailFlags) checkDomains() error {
	for _, entry := range splitEntries(f.domainList) {
		domain := strings.ToLower(strings.TrimSuffix(entry, "."))
		if !domainName.MatchString(domain) {
			return fmt.Errorf("--email-domains: %.60q is not a domain; list each one in ASCII, "+
				"like example.com,help.example.com", entry)
		}
		f.domains = append(f.domains, domain)
	}
	slices.Sort(f.domains)
	f.domains = slices.Compact(f.domains)

	if f.domains == nil && f.url+f.lmtp != "" {
		return errors.New("--email-relay and --lmtp need --email-domains, such as example.com")
	}
	return nil
}

// bounceAddress has no +, because the signature follows one. Its local part leaves room for that.
var bounceAddress = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*@[^@]+$`)

const maxBounceName = 32

func (f *emailFlags) checkBounces() error {
	given := f.bounces
	if given == "" {
		return nil
	}

	f.bounces = strings.ToLower(strings.TrimSuffix(strings.Trim(given, "<> \t\r\n"), "."))
	switch {
	case !bounceAddress.MatchString(f.bounces) || strings.Index(f.bounces, "@") > maxBounceName:
		return fmt.Errorf("--email-bounces %.60q: want a short address without a +, such as "+
			"bounces@example.com", given)
	case !f.domains.Has(f.bounces):
		return fmt.Errorf("--email-bounces %.60q: its domain is not in --email-domains; add it "+
			"there, or use another address", given)
	}
	return nil
}

func splitEntries(list []string) []string {
	isSeparator := func(r rune) bool { return r == ',' || unicode.IsSpace(r) }
	return strings.FieldsFunc(strings.Join(list, ","), isSeparator)
}

// loadPassword completes f.relay. Call it after check.
func (f *emailFlags) loadPassword(c *cobra.Command) (err error) {
	if f.relay == nil || f.relay.User == "" {
		return nil
	}
	if f.relay.Password, err = ReadEmailPassword(f.passwordFile); err != nil {
		return shell.Usagef(c, "%v", err)
	}
	return nil
}

// ReadEmailPassword reads the relay's password from a file, or from the environment if file is "".
func ReadEmailPassword(file string) (string, error) {
	text := os.Getenv(shell.EmailPasswordEnv)
	if file != "" {
		b, err := os.ReadFile(file)
		if err == nil {
			b, err = decodePassword(b)
		}
		if err != nil {
			return "", fmt.Errorf("--email-password-file: %w", err)
		}
		text = string(b)
	}

	text = strings.TrimRightFunc(text, unicode.IsSpace)
	if text == "" || strings.ContainsFunc(text, unicode.IsControl) {
		return "", errors.New("the user of --email-relay needs a password of one line; put it in " +
			"--email-password-file or " + shell.EmailPasswordEnv)
	}
	return text, nil
}

// decodePassword reads a file as editors on Windows save it. Relays compare bytes, so a password
// in an 8-bit encoding stays as it is.
func decodePassword(b []byte) ([]byte, error) {
	return io.ReadAll(saved.NewReader(bytes.NewReader(b)))
}

// args returns the flags for all nodes of up, and those for the first: only one can have the port.
func (f *emailFlags) args() (all, first []string) {
	flag := func(name string, values ...string) []string {
		if value := strings.Join(values, ","); value != "" {
			return []string{name, value}
		}
		return nil
	}

	all = slices.Concat(flag("--email-domains", f.domains...), flag("--email-relay", f.url),
		flag("--email-tls", f.tls), flag("--email-password-file", f.passwordFile),
		flag("--email-bounces", f.bounces))
	first = slices.Concat(flag("--lmtp", f.lmtp), flag("--lmtp-allow", f.peerList...))
	return all, first
}

// share completes what a joining server copies. An --lmtp that only this machine can bind stays.
func (f *emailFlags) share(s *JoinSettings) {
	if f.relay != nil {
		s.EmailPassword = f.relay.Password
	}

	host, _, _ := net.SplitHostPort(f.lmtp)
	if host != "" && !mail.IsLoopback(host) && !net.ParseIP(host).IsUnspecified() {
		delete(s.Flags, "lmtp")
		delete(s.Flags, "lmtp-allow")
	}
}
