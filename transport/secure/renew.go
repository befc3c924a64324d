package secure

import (
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/ringfence/ringfence/transport/tcp"
)

// DefaultLifetime is how long a certificate is valid, unless its issuer chooses another time.
const DefaultLifetime = 365 * day

// keyHolder is the name of a process that has only the authority. It may do everything anyway.
var keyHolder = tcp.Principal{Role: tcp.RoleNode, Name: "self"}

// renewer issues the certificate of a process whose directory has the authority's key. Such a
// certificate never expires, even if the directory is read-only.
type renewer struct {
	dir      string
	valid    time.Duration
	log      *slog.Logger
	stores   bool // it replaces tls.crt if it can
	mayIssue bool // a first certificate

	from   []file // what the directory had when issued was made
	issued []file // the certificate and its key
	leaf   *x509.Certificate
	failed string // the last error in the log
}

// hasOnlyAuthority reports whether dir is as `cert init` has written it.
func hasOnlyAuthority(dir string) bool {
	isMissing := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return errors.Is(err, fs.ErrNotExist)
	}
	return isMissing(certificateFile) && isMissing(keyFile) && !isMissing(authorityKeyFile)
}

// isDue reports whether half of a certificate's time has passed. One that begins in the future was
// issued while the clock was wrong.
func isDue(c *x509.Certificate, now time.Time) bool {
	life := withoutBackdating(c.NotAfter.Sub(c.NotBefore))
	return now.Before(c.NotBefore) || c.NotAfter.Sub(now) <= life/2
}

// complete returns the files of Open, with a new certificate and key if they are missing or due.
func (r *renewer) complete(files []file) ([]file, error) {
	path := filepath.Join(r.dir, authorityKeyFile)
	key, err := os.ReadFile(path)
	isBare := r.mayIssue && len(files[1].data) == 0 && len(files[2].data) == 0
	if errors.Is(err, fs.ErrNotExist) && !isBare {
		return files, nil
	}

	from := []file{files[0], files[1], files[2], {path, key}}
	if r.leaf == nil || !sameFiles(from, r.from) || isDue(r.leaf, time.Now()) {
		if err := r.issue(files[1], files[2], isBare); err != nil && isBare {
			return nil, err
		} else if err != nil {
			r.warn(err) // the old certificate may have months left
			return files, nil
		}
		r.from = from
	}
	return []file{files[0], r.issued[0], r.issued[1], files[3]}, nil
}

// issue sets r.issued, to the given files themselves if they need no renewal.
func (r *renewer) issue(certificate, key file, isBare bool) error {
	id := Identity{Principal: keyHolder}
	var own *ecdsa.PrivateKey
	if !isBare {
		p, err := parsePair(certificate, key)
		if err == nil {
			id, err = identityOf(p.Leaf)
		}
		if err != nil || !isDue(p.Leaf, time.Now()) { // parse has the error, unless roles.txt helps
			r.issued, r.leaf = []file{certificate, key}, p.Leaf
			return nil
		}
		own, _ = p.PrivateKey.(*ecdsa.PrivateKey)
	}

	// With the same key, only one file changes, and a crash cannot leave two that do not match.
	next, err := issue(r.dir, id, own, r.valid)
	if err != nil {
		return fmt.Errorf("cannot issue a certificate with %s: %w", authorityKeyFile, err)
	}
	if key.data, err = encodeKey(next.key); err != nil {
		return err
	}
	if r.leaf, err = x509.ParseCertificate(next.der); err != nil {
		return err
	}
	certificate.data = encode(next.der)
	r.issued = []file{certificate, key}

	if r.stores && own != nil {
		err := write(r.dir, own, keyFile, map[string][]byte{certificateFile: certificate.data})
		if err != nil {
			r.log.Info("the renewed certificate stays in memory", "error", err)
		}
	}
	return nil
}

func (r *renewer) warn(err error) {
	if err.Error() != r.failed {
		r.failed = err.Error()
		r.log.Warn("cannot renew the certificate", "dir", r.dir, "error", err)
	}
}
