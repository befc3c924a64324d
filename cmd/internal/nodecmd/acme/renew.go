package acme

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io/fs"
	"net/http"
	"slices"

	"github.com/caddyserver/certmagic"
	protocol "github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"
)

// renew is like obtain, but its order names the certificate that it replaces (RFC 9773, section 5).
// Let's Encrypt exempts such an order from its rate limits.
//
// certmagic sends that field only when it renews a certificate from its own storage. So it gets a
// storage in memory, with nothing but the old chain.
func (i *issuer) renew(ctx context.Context, name string, old []byte) ([]byte, error) {
	keys, ca := certmagic.StorageKeys, i.ordering.IssuerKey()
	chainKey, secretKey := keys.SiteCert(ca, name), keys.SitePrivateKey(ca, name)
	origin, _ := json.Marshal(protocol.Certificate{CA: i.ordering.CA}) // both can be encoded
	about, _ := json.Marshal(certmagic.CertificateResource{IssuerData: origin})
	files := scratch{chainKey: findChain(old), secretKey: nil, keys.SiteMeta(ca, name): about}

	// The synchronous call may prompt for an address. This one would repeat a failed order for
	// weeks, so the first failure ends it.
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	magic := certmagic.New(i.cache, certmagic.Config{Storage: files, DisableStorageCheck: true,
		Issuers: []certmagic.Issuer{i.ordering}, Logger: zap.NewNop(),
		OnEvent: func(_ context.Context, _ string, data map[string]any) error {
			if err, ok := data["error"].(error); ok {
				stop(err)
			}
			return nil
		}})
	if err := magic.RenewCertAsync(ctx, name, true); err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return slices.Concat(files[chainKey], []byte("\n"), files[secretKey]), nil
}

// mayConcernReplaced reports whether a plain order may succeed after a renewal has failed. A CA
// refuses to replace a certificate that it has forgotten, or that another account owns, and each CA
// chooses another problem type for that.
func mayConcernReplaced(err error) bool {
	p, answered := errors.AsType[protocol.Problem](err)
	return answered && p.Resource == nil && p.Status != http.StatusServiceUnavailable &&
		findCause(p) == causeRefused
}

// findChain returns the certificates of a record, without their key.
func findChain(text []byte) (chain []byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			chain = append(chain, pem.EncodeToMemory(block)...)
		}
	}
	return chain
}

// scratch implements certmagic.Storage for one renewal. The caller holds the name's lock.
type scratch map[string][]byte

func (s scratch) Store(_ context.Context, key string, value []byte) error {
	s[key] = value
	return nil
}

func (s scratch) Load(ctx context.Context, key string) ([]byte, error) {
	if !s.Exists(ctx, key) {
		return nil, fs.ErrNotExist
	}
	return s[key], nil
}

func (s scratch) Exists(_ context.Context, key string) bool {
	_, ok := s[key]
	return ok
}

func (s scratch) Delete(_ context.Context, key string) error {
	delete(s, key)
	return nil
}

func (scratch) List(context.Context, string, bool) ([]string, error) {
	return nil, errors.ErrUnsupported
}

func (scratch) Stat(context.Context, string) (certmagic.KeyInfo, error) {
	return certmagic.KeyInfo{}, errors.ErrUnsupported
}

func (scratch) Lock(context.Context, string) error   { return nil }
func (scratch) Unlock(context.Context, string) error { return nil }
