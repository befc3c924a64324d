package hyperdrive

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/internal/rawtcp"
)

// Domain ends each made-up host.
const Domain = ".hyperdrive.local"

// Database is a connection string.
type Database struct {
	Scheme, Host, User, Password, Name string
	Port                               int

	url      url.URL
	verify   rawtcp.Verify // empty: no TLS
	optional bool          // the server may decline TLS
	// byAddress says that the string names no mode, so the server's address decides: see Secure.
	byAddress bool
}

var defaultPorts = map[string]string{"postgres": "5432", "postgresql": "5432", "mysql": "3306"}

// tlsParameters are the parameters by which drivers are told to use TLS, in lower case.
var tlsParameters = []string{"sslmode", "ssl-mode", "ssl_mode", "ssl", "tls", "sslaccept",
	"sslrootcert", "sslcert", "sslkey", "sslnegotiation"}

// Parse reads a connection string. No error shows a part of it.
func Parse(text string) (*Database, error) {
	errForm := errors.New("it is not of the form postgres://USER:PASSWORD@HOST:PORT/DATABASE or " +
		"mysql://…, with special characters percent-encoded")
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || defaultPorts[u.Scheme] == "" || u.Hostname() == "" {
		return nil, errForm
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), defaultPorts[u.Scheme]), 10, 16)
	query, queryErr := url.ParseQuery(u.RawQuery) // a lost parameter could be sslmode
	if err != nil || queryErr != nil || u.Fragment != "" {
		return nil, errForm
	}
	password, _ := u.User.Password()
	d := &Database{Scheme: u.Scheme, Host: u.Hostname(), Port: int(port), url: *u,
		User:     cmp.Or(u.User.Username(), query.Get("user")),
		Password: cmp.Or(password, query.Get("password")), Name: strings.TrimPrefix(u.Path, "/")}
	settings := map[string]string{}
	for key, values := range query {
		if name := strings.ToLower(key); slices.Contains(tlsParameters, name) {
			settings[name] = strings.ToLower(values[len(values)-1])
			delete(query, key)
		}
	}
	if err := d.readTLS(settings); err != nil {
		return nil, err
	}
	if query.Has("host") || query.Has("hostaddr") { // a driver would go there, without our TLS
		return nil, errForm
	}
	if d.verify != "" {
		query.Set("sslmode", "disable")
		d.url.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	}
	return d, nil
}

// readTLS gives the modes the meanings that they have in libpq, but has a safer default.
func (d *Database) readTLS(s map[string]string) error {
	mode := cmp.Or(s["sslmode"], s["ssl-mode"], s["ssl_mode"], s["ssl"], s["tls"], s["sslaccept"])
	if mode == "" && len(s) > 0 {
		mode = "verify-full"
	}
	switch mode {
	case "":
		d.verify, d.optional, d.byAddress = rawtcp.VerifyNone, true, true
	case "disable", "disabled", "false", "0":
		return nil
	case "allow", "prefer", "preferred":
		d.verify, d.optional = rawtcp.VerifyNone, true
	case "require", "required", "no-verify":
		d.verify = rawtcp.VerifyNone
	case "verify-ca":
		d.verify = rawtcp.VerifyChain
	default: // also a misspelt mode, which must not weaken the connection
		d.verify = rawtcp.VerifyFull
	}
	switch {
	case d.Scheme == "mysql" && d.optional:
		d.verify, d.byAddress = "", false
	case d.Scheme == "mysql":
		return errors.New("it asks for TLS, which Hyperdrive has only for PostgreSQL; remove that " +
			"parameter, and give the driver its option ssl")
	case s["sslcert"] != "" || s["sslkey"] != "" || cmp.Or(s["sslrootcert"], "system") != "system":
		return errors.New("it names a file, and Workers read none; remove sslcert, sslkey and " +
			"sslrootcert, and give the node the CA in SSL_CERT_FILE")
	case s["sslrootcert"] == "system":
		d.verify, d.optional = rawtcp.VerifyFull, false
	}
	return nil
}

// MakeHost returns the made-up host of a binding.
func MakeHost(binding string) string {
	sum := sha256.Sum256([]byte(binding))
	return fmt.Sprintf("%x%s", sum[:16], Domain)
}

// Show returns the connection string and the host that a program gets from a binding.
func (d *Database) Show(binding string) (connectionString, host string) {
	u, host := d.url, d.Host
	if d.verify != "" {
		host = MakeHost(binding)
		u.Host = net.JoinHostPort(host, strconv.Itoa(d.Port))
	}
	return u.String(), host
}
