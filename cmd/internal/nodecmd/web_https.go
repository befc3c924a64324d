package nodecmd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/mail"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd/acme"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/web"
)

// httpsFlags are --acme with its options, and --web-redirect.
type httpsFlags struct {
	directory, email string
	hosts            []string
	redirect         string // after check, "" means off

	consoleHost, data string // of a node
}

func (f *httpsFlags) add(c *cobra.Command) {
	fl := c.Flags()
	fl.StringVar(&f.directory, "acme", "", "serve HTTPS on --web with certificates from Let's "+
		"Encrypt, or from the CA at this `URL`; you accept the CA's terms of service")
	fl.Lookup("acme").NoOptDefVal = acme.DefaultDirectory
	checkArgs := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) > 0 && f.directory != "" && strings.HasPrefix(args[0], "https://") {
			return shell.Usagef(c, "the URL of --acme needs an equals sign: --acme=URL")
		}
		return checkArgs(c, args)
	}
	fl.StringSliceVar(&f.hosts, "acme-host", nil,
		"with --acme: `names` that get certificates, besides the hosts of Workers")
	fl.StringVar(&f.email, "acme-email", "", "with --acme: your `address`, for the CA")
	fl.StringVar(&f.redirect, "web-redirect", "", "`address` at which plain HTTP is redirected "+
		"to --web, or off (default with --acme: port 80 of --web)")
}

func (f *httpsFlags) check(c *cobra.Command, w *WebFlags) error {
	if f.redirect != "" && f.redirect != "off" && f.directory == "" && w.secure == "" {
		return shell.Usagef(c, "--web-redirect needs --acme or --web-tls")
	}
	if c.Flags().Changed("acme") {
		if err := f.checkACME(c, w.addr); err != nil {
			return err
		}
	} else if f.email != "" || len(f.hosts) > 0 {
		return shell.Usagef(c, "--acme-host and --acme-email need --acme")
	}
	if f.redirect == "off" {
		f.redirect = ""
	}
	return nil
}

func (f *httpsFlags) checkACME(c *cobra.Command, addr string) (err error) {
	if addr == "" {
		return shell.Usagef(c, "--acme needs --web, such as --web :443")
	}
	if u, err := url.Parse(f.directory); err != nil || u.Scheme != "https" || u.Host == "" {
		return shell.Usagef(c, "--acme=%s: want the https:// URL of a CA's directory, or --acme "+
			"alone for Let's Encrypt", cli.Shown(f.directory))
	}
	if a, err := mail.ParseAddress(f.email); f.email != "" && (err != nil || a.Address != f.email) {
		return shell.Usagef(c, "--acme-email %s: want an address such as ops@example.com",
			cli.Shown(f.email))
	}
	for i, given := range f.hosts {
		if f.hosts[i], err = plan.CleanName(given); err != nil {
			return shell.Usagef(c, "--acme-host: %v", err)
		} else if !acme.IsPublic(f.hosts[i]) {
			return shell.Usagef(c, "--acme-host: %s is not a name of the public DNS; "+
				"use --web-tls for it", f.hosts[i])
		}
	}
	if host, _, err := net.SplitHostPort(addr); err == nil && f.redirect == "" {
		f.redirect = net.JoinHostPort(host, "80") // openWeb reports an invalid --web
	}
	return nil
}

// openHTTPS opens the plain port, and reads the copies of the certificates. The web port is open.
func (p *WebPort) openHTTPS() (err error) {
	f := &p.flags.https
	if f.redirect != "" {
		if p.plain, err = net.Listen("tcp", f.redirect); err != nil {
			return fmt.Errorf("cannot redirect HTTP at %s: %w; %s, or set --web-redirect to "+
				"another address or to off", cli.Shown(f.redirect), err, adviseOnPort(err))
		}
	}
	if f.directory == "" {
		return nil
	}
	c := acme.Config{Directory: f.directory, Email: f.email, Hosts: f.hosts,
		ConsoleHost: f.consoleHost, Site: p.site, Addr: p.ln.Addr().(*net.TCPAddr),
		HasPlainPort: p.plain != nil, Logger: p.log}
	if f.data != "" {
		c.Copies = filepath.Join(f.data, "acme")
	}
	if p.a.Workers != nil {
		c.Sites = p.a.Workers.Follower().Sites
		p.a.Workers.Follower().AnnounceACME()
	} else if len(f.hosts) == 0 && f.consoleHost == "" {
		p.log.Warn("--acme has no name to order a certificate for",
			"advice", "add --acme-host or --workers")
	}
	if f.consoleHost != "" && !acme.IsPublic(f.consoleHost) && !p.site.Covers(f.consoleHost) {
		p.log.Warn("--console-host gets no certificate, because it is not a name of the public DNS",
			"advice", "give it another name, or use --web-tls for it")
	}
	p.acme = acme.New(c)
	return nil
}

func adviseOnPort(err error) string {
	if errors.Is(err, fs.ErrPermission) {
		return "give the program the capability CAP_NET_BIND_SERVICE"
	}
	return "stop any other program that has the port"
}

// configureTLS returns nil for plain HTTP.
func (p *WebPort) configureTLS() *tls.Config {
	if p.acme != nil {
		return p.acme.TLSConfig()
	}
	return p.site.Config()
}

// describeSites returns the states of the certificates for browsers.
func (p *WebPort) describeSites() []secure.State {
	return append(p.site.States(), p.acme.States()...)
}

// servePlain serves the plain port, if there is one, until ctx ends.
func (p *WebPort) servePlain(ctx context.Context) {
	if p.plain == nil {
		return
	}
	h := func(w http.ResponseWriter, r *http.Request) {
		if p.acme.AnswerChallenge(w, r) {
			return
		}
		to := findSecureURL(r, p.plain.Addr().(*net.TCPAddr).Port, p.ln.Addr().(*net.TCPAddr).Port)
		w.Header().Set("Connection", "close") // the client has no further use for it
		if to == "" {
			http.Error(w, "the request names no host", http.StatusBadRequest)
			return
		}
		w.Header().Set("Location", to)
		w.WriteHeader(http.StatusPermanentRedirect)
	}
	err := web.Serve(ctx, p.plain, nil, http.HandlerFunc(h), time.Second, p.log)
	if ctx.Err() == nil {
		p.log.Error("the port of --web-redirect has failed", "error", err)
	}
}

// findSecureURL returns where a request of the plain port belongs, or "" if it names no host.
func findSecureURL(r *http.Request, plainPort, securePort int) string {
	asked := url.URL{Host: r.Host}
	if asked.Hostname() == "" {
		return ""
	}
	// The visitor has asked for port 80, and something has forwarded that. It does so for 443 too.
	if port := asked.Port(); plainPort != 80 && (port == "" || port == "80") {
		securePort = 443
	}
	host := strings.TrimSuffix(net.JoinHostPort(asked.Hostname(), strconv.Itoa(securePort)), ":443")
	return "https://" + host + "/" + strings.TrimPrefix(r.URL.RequestURI(), "/")
}
