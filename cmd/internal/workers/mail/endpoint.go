package mail

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"strconv"
	"strings"
)

// Security says how the connection to a relay is encrypted.
type Security int

const (
	StartTLS    Security = iota // a relay that does not offer it gets nothing
	ImplicitTLS                 // from the first byte
	Plaintext
)

// An Endpoint says how to reach a relay.
type Endpoint struct {
	Host, Port     string
	Security       Security
	User, Password string // empty: no login
}

// ParseEndpoint reads smtp://[USER@]HOST[:PORT], or the same with smtps. Its errors never quote
// the URL, which may have a password by mistake.
func ParseEndpoint(text string) (*Endpoint, error) {
	malformed := errors.New("want smtp://[USER@]HOST:PORT or smtps://[USER@]HOST:PORT")
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || u.Scheme != "smtp" && u.Scheme != "smtps" || u.Hostname() == "" ||
		strings.TrimPrefix(u.Path, "/")+u.RawQuery+u.Fragment != "" {
		return nil, malformed
	}
	if _, has := u.User.Password(); has {
		return nil, errors.New("the URL has a password; put that in --email-password-file")
	}

	e := &Endpoint{Host: u.Hostname(), Port: cmp.Or(u.Port(), "25"), User: u.User.Username()}
	if u.Scheme == "smtps" {
		e.Security = ImplicitTLS
		e.Port = cmp.Or(u.Port(), "465")
	} else if IsLoopback(e.Host) {
		e.Security = Plaintext
	}

	if port, err := strconv.ParseUint(e.Port, 10, 16); err != nil || port == 0 {
		return nil, malformed
	}
	return e, nil
}

// IsLoopback reports whether a host is this machine, without asking DNS.
func IsLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}
