package secure

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"
)

// Site is the certificate of a server for browsers, which have no certificates of their own. Its
// methods are safe for concurrent use.
type Site struct{ *watched[*site] }

// site is the parsed files.
type site struct {
	pair
	state State
}

func (s *site) states() []State { return []State{s.state} }

// replaces checks the dates of the certificate. An intermediate that has expired only gets a
// warning: browsers may know another path, and without the renewal the site would surely fail.
func (s *site) replaces(*site) error {
	if err := checkDates("certificate", s.Leaf, time.Now()); err != nil {
		return fmt.Errorf("cannot use %s: %w", s.state.Path, err)
	}
	return nil
}

// findSiteFiles returns the paths of the chain and the key: ours, unless only certbot's are there.
func findSiteFiles(dir string) []string {
	ours, certbot := in(dir, certificateFile, keyFile), in(dir, "fullchain.pem", "privkey.pem")
	if _, err := os.Lstat(ours[0]); errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Lstat(certbot[0]); err == nil {
			return certbot
		}
	}
	return ours
}

// OpenSite reads tls.crt and tls.key of a directory, or else fullchain.pem and privkey.pem. kind is
// KindWeb or KindHTTP. It accepts a certificate that has expired, so that this does not keep a node
// from starting.
func OpenSite(kind, dir string, log *slog.Logger) (*Site, error) {
	parse := func(files []file) (*site, error) {
		p, err := parsePair(files[0], files[1])
		if err != nil {
			return nil, err
		}
		return &site{p, stateOf(kind, files[0].path, p.chain)}, nil
	}
	w, err := watch(source[*site]{paths: findSiteFiles(dir), parse: parse}, log)
	if err != nil {
		return nil, err
	}
	return &Site{w}, nil
}

// Config returns the configuration of the server, or nil if s is nil. That of a web port offers
// HTTP/2.
func (s *Site) Config() *tls.Config {
	if s == nil {
		return nil
	}
	protocols := []string{"http/1.1"} // browsers open another connection with it for a WebSocket
	if s.current().state.Kind == KindWeb {
		protocols = []string{"h2", "http/1.1"}
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: protocols,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &s.current().Certificate, nil
		},
	}
}

// Covers reports whether the certificate is for a host, which may be a wildcard such as *.a.test.
// A nil Site covers none.
func (s *Site) Covers(host string) bool {
	return s != nil && s.current().Leaf.VerifyHostname(host) == nil
}

// States looks for changed files, and returns the certificate's state. A nil Site has none.
func (s *Site) States() []State {
	if s == nil {
		return nil
	}
	return s.states()
}

// Watch is like [Files.Watch].
func (s *Site) Watch(ctx context.Context) {
	if s != nil {
		s.run(ctx)
	}
}

// ForBrowsers returns the configuration of a server for browsers: see [OpenSite].
func ForBrowsers(dir string, log *slog.Logger) (*tls.Config, error) {
	s, err := OpenSite(KindWeb, dir, log)
	return s.Config(), err
}
