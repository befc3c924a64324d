package tokens

import (
	"context"
	"crypto/x509"
	"log/slog"
	"sync"
	"time"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

const (
	// CertificateTime is how long the certificate lasts that a token buys.
	CertificateTime = time.Hour
	// nodeCertificateTime is that of a new node, which renews it itself.
	nodeCertificateTime = 365 * 24 * time.Hour
	// MaxEnrolments is how many enrolments a node answers in a second for each token, and for all
	// unknown ones together. So strangers cannot keep the holders of tokens out.
	MaxEnrolments = 50

	useTime = 3 * time.Second // to bind a node's token; its sender waits for 5 s
)

var errTooMany = transport.Refuse(transport.CodeBusy, "too many enrolments; try again in a second")

// limits counts the enrolments of the current second, by token. The zero value is ready.
type limits struct {
	mu     sync.Mutex
	second int64
	counts map[string]int
	warned time.Time
}

func (l *limits) allow(id string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Unix() != l.second {
		l.second, l.counts = now.Unix(), map[string]int{}
	}
	l.counts[id]++
	return l.counts[id] <= MaxEnrolments
}

// warnPause keeps strangers from flooding the log.
const warnPause = 10 * time.Second

// chooseLevel returns the level at which to log a refusal.
func (l *limits) chooseLevel(now time.Time) slog.Level {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.warned) < warnPause {
		return slog.LevelDebug
	}
	l.warned = now
	return slog.LevelWarn
}

// authenticate returns the valid token with an ID and a hash, by the newest list that it can read.
func (s *Service) authenticate(id string, hash []byte) (*Token, error) {
	bucket := ""
	if s.getList().match(id, hash) != nil {
		bucket = id
	}
	if !s.limits.allow(bucket, time.Now()) {
		return nil, errTooMany
	}
	s.refresh() // so that the next command after `token revoke` fails
	if err := s.refreshFor(id); err != nil {
		return nil, err
	}
	return s.verify(id, hash)
}

// verify is authenticate by the list that the node has.
func (s *Service) verify(id string, hash []byte) (*Token, error) {
	l, err := s.getRecent()
	if err != nil {
		return nil, err
	}
	t := l.match(id, hash)
	if t == nil {
		return nil, errUnknown
	}
	if err := s.checkToken(t); err != nil {
		return nil, err
	}
	return t, nil
}

// Enrol implements secure.Enroller.
func (s *Service) Enrol(a *secure.Applicant) (*secure.Enrolment, error) {
	e, err := s.enrol(a)
	if err != nil {
		s.cfg.Logger.Log(context.Background(), s.limits.chooseLevel(time.Now()),
			"a token was refused", "from", a.From.String(), "error", err)
	}
	return e, err
}

func (s *Service) enrol(a *secure.Applicant) (*secure.Enrolment, error) {
	t, err := s.authenticate(a.ID, a.Hash)
	switch {
	case err != nil:
		return nil, err
	case t.Role == tcp.RoleNode && a.Joins:
		return s.enrolNode(t, a)
	case t.Role == tcp.RoleNode: // it must not be used up by a mistake
		return nil, errAddsServer(t)
	case a.Joins:
		return nil, forbid("the token %s has the role %s, and cannot add a server: use one from "+
			"`token create --role node`", t.Name, t.Role)
	}
	valid := CertificateTime
	if !t.Expires.IsZero() {
		valid = min(valid, time.Until(t.Expires)+time.Second) // certificates have whole seconds
	}
	e, err := s.cfg.Files.Sign(a.PublicKey, t.Principal(), valid)
	if err != nil {
		return nil, forbid("%v", err)
	}
	e.Workers, e.Expires = t.Workers, t.Expires
	return e, nil
}

func errAddsServer(t *Token) error {
	return forbid("the token %s adds a server: give it to `setup --join`", t.Name)
}

// enrolNode issues a certificate that does not name its token, since it must outlast that.
func (s *Service) enrolNode(t *Token, a *secure.Applicant) (*secure.Enrolment, error) {
	e, err := s.cfg.Files.Sign(a.PublicKey, tcp.Principal{Role: t.Role, Name: t.Name},
		nodeCertificateTime)
	if err == nil && s.cfg.Settings != nil {
		e.Settings, err = s.cfg.Settings()
	}
	if err != nil {
		return nil, forbid("%v", err)
	}
	key, err := x509.MarshalPKIXPublicKey(a.PublicKey)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), useTime)
	defer cancel()
	use := func(l *List) error { return l.use(t.ID, key, readClock()) }
	if err := s.update(ctx, use); err != nil {
		return nil, err
	}
	s.cfg.Logger.Info("a server has used its token", "token", t.Name, "by", t.By,
		"from", a.From.String())
	return e, nil
}
