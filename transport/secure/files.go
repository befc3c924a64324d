package secure

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/ringfence/ringfence/transport/tcp"
)

// The files of a directory.
const (
	authorityFile   = "ca.crt"
	certificateFile = "tls.crt"
	keyFile         = "tls.key"
	rolesFile       = "roles.txt" // optional
)

// Files are the certificates of a directory. They implement tcp.Security. All methods are safe for
// concurrent use.
type Files struct{ *watched[*credentials] }

// Open reads a directory. The error says which file is wrong, and what to do.
//
// If the directory has ca.key, the process issues itself a certificate in memory: one with the role
// node if there is none, and a successor once half of a certificate's time has passed.
func Open(dir string, log *slog.Logger) (*Files, error) {
	return open(&renewer{dir: dir, valid: DefaultLifetime, log: log})
}

// OpenForNode is like Open, but also stores a renewed certificate if it can, for other programs
// that read the directory. That certificate is valid for the given time.
func OpenForNode(dir string, valid time.Duration, log *slog.Logger) (*Files, error) {
	return open(&renewer{dir: dir, valid: valid, stores: true, log: log})
}

func open(r *renewer) (*Files, error) {
	if r.log == nil {
		r.log = slog.New(slog.DiscardHandler)
	}
	s := source[*credentials]{
		paths:    in(r.dir, authorityFile, certificateFile, keyFile, rolesFile),
		optional: in(r.dir, rolesFile),
		complete: r.complete,
		parse:    parse,
	}
	if hasOnlyAuthority(r.dir) { // only now: files that vanish later must not give more rights
		s.optional = s.paths[1:]
		r.mayIssue = true
	}

	w, err := watch(s, r.log)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("cannot read %s: %w; give it to this user with chown -R, and keep it closed "+
			"to all others", r.dir, fs.ErrPermission)
	} else if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w (`cert issue` writes a directory with %s, %s and %s, and `cert init` "+
			"one with %[2]s and %[5]s)", err, authorityFile, certificateFile, keyFile, authorityKeyFile)
	}
	if err != nil {
		return nil, err
	}
	return &Files{w}, nil
}

// Identity returns the identity in the certificate.
func (f *Files) Identity() Identity { return f.current().id }

// Expires returns the time at which the certificate or its authority expires, whichever is first.
func (f *Files) Expires() time.Time {
	c := f.current()
	if c.authority.NotAfter.Before(c.own.NotAfter) {
		return c.authority.NotAfter
	}
	return c.own.NotAfter
}

// States looks for changed files, and returns the states of the certificate and of its authority.
// Only the first can have failed. Nil Files have none.
func (f *Files) States() []State {
	if f == nil {
		return nil
	}
	return f.states()
}

// Watch looks for changed files until ctx ends. It logs a failed renewal and a certificate that is
// expiring, at once and then every hour. For nil Files it returns at once.
func (f *Files) Watch(ctx context.Context) {
	if f != nil {
		f.run(ctx)
	}
}

// credentials are the parsed files.
type credentials struct {
	pair
	id             Identity
	authorities    *x509.CertPool
	fingerprints   [][]byte          // of the authorities
	root           *x509.Certificate // the one among them that the certificate comes from
	roles          roles
	own, authority State
}

func parse(files []file) (*credentials, error) {
	ca := files[0]
	certificate := files[1]
	key := files[2]
	listed := files[3]
	c := &credentials{authorities: x509.NewCertPool()}
	authorities, err := ca.certificates()
	if len(authorities) == 0 { // a bundle may have some that Go cannot read
		return nil, err
	}
	for _, one := range authorities {
		c.authorities.AddCert(one)
		sum := sha256.Sum256(one.Raw)
		c.fingerprints = append(c.fingerprints, sum[:])
	}
	if c.pair, err = parsePair(certificate, key); err != nil {
		return nil, err
	}
	if c.roles, err = parseRoles(listed); err != nil {
		return nil, err
	}
	var path []*x509.Certificate
	if c.id, err = c.roles.identify(c.Leaf); err == nil {
		path, err = c.verify(c.chain, x509.ExtKeyUsageClientAuth)
	}
	if err == nil && c.id.Role == tcp.RoleNode { // a node is also a TLS server
		_, err = c.verify(c.chain, x509.ExtKeyUsageServerAuth)
	}
	if err != nil {
		return nil, certificate.defect("%w", err)
	}
	c.root = path[len(path)-1]
	c.describe(filepath.Dir(ca.path), path)
	return c, nil
}

func (c *credentials) states() []State { return []State{c.own, c.authority} }

// replaces keeps a node or a gateway in its role and cluster. With the certificate of a client, a
// node would be shut out, and a gateway's calls would run as that client instead of as their users.
func (c *credentials) replaces(old *credentials) error {
	if role := old.id.Role; (role == tcp.RoleNode || role == tcp.RoleGateway) &&
		(c.id.Role != role || c.id.Cluster != old.id.Cluster) {
		return fmt.Errorf("cannot use %s: it is for %s, and this process runs as %s; issue one "+
			"for the same role and cluster", c.own.Path, c.id, old.id)
	}
	return nil
}

// describe sets the states from the path that leads from the certificate to an authority of ca.crt.
// An intermediate counts for both: behind a short-lived certificate its end would come unannounced.
func (c *credentials) describe(dir string, path []*x509.Certificate) {
	root := len(path) - 1
	c.own = stateOf(KindOwn, filepath.Join(dir, certificateFile), path[:max(1, root)])
	signers, file := path[min(1, root):], certificateFile
	if firstToExpire(signers) == path[root] {
		file = authorityFile
	}
	c.authority = stateOf(KindAuthority, filepath.Join(dir, file), signers)
}
