package acme

import (
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"net/http"
	"path"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// All keys belong to a generation, which is empty at first. To replace them, a command stores a new
// one. Each process then finds that the records and the account are not of that generation.
const (
	generationKey   = "generation"
	generationPause = 2 * time.Second // between two readings
	// quietTime is how long Rekey waits for the next certificate. It outlasts a dead node's lock.
	quietTime = 30 * time.Second
)

// Rekey makes the cluster replace the keys of its account and of all certificates. It calls
// replaced for each name that has a new one, and returns the others with the reason. s needs a
// node's rights.
func Rekey(ctx context.Context, s ops.Sender, replaced func(name string)) (left map[string]string,
	_ error) {
	return rekey(ctx, vault.NewClient(s, vault.ACME), replaced)
}

// Unserved is the reason for a certificate that no process has tried to replace.
const Unserved = "no running node or gateway of this version serves it"

const unrevoked = "it has a new key, but the CA has not revoked the old certificate yet"

func rekey(ctx context.Context, s store, replaced func(string)) (map[string]string, error) {
	generation := rand.Text()
	if err := s.Put(ctx, generationKey, []byte(generation)); err != nil {
		return nil, err
	}
	keys, err := s.List(ctx, sitesPrefix)
	if err != nil {
		return nil, err
	}

	for progress := time.Now(); ; {
		var waiting []string
		left := map[string]string{}
		for _, key := range keys {
			e, err := s.Get(ctx, key)
			switch r, name := decodeRecord(e), path.Base(key); {
			case err != nil:
				return nil, err
			case r.pair == nil:
			case r.Generation == generation && len(r.Retired) > 0:
				left[name], waiting = unrevoked, append(waiting, key)
			case r.Generation == generation:
				progress = time.Now()
				replaced(name)
			case r.Failure != nil:
				left[name], _ = r.Failure.explain()
				waiting = append(waiting, key)
			default:
				left[name], waiting = Unserved, append(waiting, key)
			}
		}

		if keys = waiting; len(keys) == 0 || time.Since(progress) > quietTime {
			return left, nil
		}
		if err := sleep.For(ctx, roundTime); err != nil {
			return nil, err
		}
	}
}

// readGeneration gives the hosts the cluster's generation, and reports whether that is news.
func (m *Manager) readGeneration(ctx context.Context) (changed bool, _ error) {
	if time.Since(m.generationRead) < generationPause {
		return false, nil
	}
	e, err := m.vault.Get(ctx, generationKey)
	if err != nil {
		return false, err
	}

	m.generationRead = time.Now()
	if e == nil || string(e.Value) == m.getGeneration() {
		return false, nil
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.generation = string(e.Value)
	for _, h := range m.hosts {
		h.generation, h.changed = m.generation, time.Time{} // that ends the pause after a failure
	}
	return true, nil
}

func (m *Manager) getGeneration() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.generation
}

// newClient is for the requests that certmagic does not offer.
func (m *Manager) newClient() *protocol.Client {
	network := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: m.cfg.roots}}
	return &protocol.Client{Directory: m.cfg.Directory,
		HTTPClient: &http.Client{Timeout: adviceTime, Transport: caTransport{network}}}
}

// caTransport refuses a success that is not the CA's. The library goes by the status of a
// revocation alone, so a proxy's page would leave a stolen certificate valid.
type caTransport struct{ next http.RoundTripper }

func (t caTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(r)
	// RFC 8555, section 6.5, demands a nonce in each successful response to a POST.
	if err == nil && r.Method == http.MethodPost && response.StatusCode < http.StatusBadRequest &&
		response.Header.Get("Replay-Nonce") == "" {
		response.Body.Close()
		return nil, errors.New("the response is not from an ACME server")
	}
	return response, err
}

// beginGeneration is for an account that the CA has deactivated. A restore has then brought back
// the keys from before a Rekey, and none of them may stay.
func (m *Manager) beginGeneration(ctx context.Context, old string) error {
	e, err := m.vault.GetLatest(ctx, generationKey)
	if e = cmp.Or(e, new(vault.Entry)); err == nil && string(e.Value) == old {
		m.cfg.Logger.Warn("the account at the CA is deactivated, so all keys are replaced")
		_, _, err = m.vault.Swap(ctx, generationKey, e.Version, []byte(rand.Text()))
	}
	// The name stays locked until this process has read it, or the next order would fail too.
	return cmp.Or(err, sleep.For(ctx, generationPause+2*roundTime))
}

// revokePause is the time between two attempts to revoke the certificates of a name.
const revokePause = time.Minute

// revokeRetired revokes the retired certificates of one name, once the other processes have had
// time to take the new one. They stay in the record until the CA has confirmed it.
func (m *Manager) revokeRetired(ctx context.Context) {
	var due *host
	var r record
	m.mu.Lock()
	for _, h := range m.hosts {
		if h.record != nil && len(h.record.Retired) > 0 && !h.ordering &&
			time.Since(h.changed) > 2*generationPause && time.Since(h.revoking) > revokePause {
			due, r, h.revoking = h, *h.record, time.Now()
			break
		}
	}
	m.mu.Unlock()
	if due == nil {
		return
	}

	var err error
	for _, text := range r.Retired {
		err = cmp.Or(err, m.revoke(ctx, parsePair(text)))
	}
	r.Retired = nil
	if err == nil {
		var e *vault.Entry
		if e, _, err = m.vault.Swap(ctx, m.prefix+due.name, r.version, r.encode()); err == nil {
			m.adopt(due, decodeRecord(e))
		}
	}
	if err != nil && ctx.Err() == nil {
		m.cfg.Logger.Warn("cannot revoke the certificate with the old key", "name", due.name,
			"error", err, "effect", "it is tried again every minute")
	}
}

// revoke signs its request with the certificate's own key, which proves to the CA that the key is
// compromised (RFC 8555, section 7.6). old may be nil.
func (m *Manager) revoke(ctx context.Context, old *tls.Certificate) error {
	if old == nil || time.Now().After(old.Leaf.NotAfter) {
		return nil
	}

	key, _ := old.PrivateKey.(crypto.Signer) // as all keys of package tls are
	err := m.newClient().RevokeCertificate(ctx, protocol.Account{}, old.Leaf, key,
		protocol.ReasonKeyCompromise)
	if hasProblem(err, protocol.ProblemTypeAlreadyRevoked) {
		return nil
	}
	return err
}
