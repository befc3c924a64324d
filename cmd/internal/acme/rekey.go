package acme

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"
	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring/sleep"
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
		h.generation = m.generation
	}
	return true, nil
}

func (m *Manager) getGeneration() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.generation
}

// newClient is for the two requests that certmagic does not offer.
func (m *Manager) newClient() *protocol.Client {
	return &protocol.Client{Directory: m.cfg.Directory, HTTPClient: &http.Client{
		Timeout: adviceTime, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment,
			DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: m.cfg.roots}}}}
}

// revoke ends a certificate whose key has been replaced. That key signs the request, which proves
// to the CA that it is compromised (RFC 8555, section 7.6).
func (m *Manager) revoke(ctx context.Context, name string, old *tls.Certificate) {
	key, ok := old.PrivateKey.(crypto.Signer)
	if !ok || time.Now().After(old.Leaf.NotAfter) {
		return
	}

	err := m.newClient().RevokeCertificate(ctx, protocol.Account{}, old.Leaf, key,
		protocol.ReasonKeyCompromise)
	if err != nil {
		m.cfg.Logger.Warn("cannot revoke the certificate with the old key", "name", name,
			"serial", fmt.Sprintf("%x", old.Leaf.SerialNumber), "error", err)
	}
}

// retireAccounts deactivates and deletes the accounts of earlier generations. The CA remembers
// their validations, so whoever has such a key could get certificates for weeks.
func (m *Manager) retireAccounts(ctx context.Context) {
	ca := certmagic.StorageKeys.Safe(m.issuer.Load().ordering.IssuerKey())
	keys, err := m.vault.List(ctx, storagePrefix+"acme/"+ca+accountsPart)
	for _, key := range keys {
		base, generation, _ := strings.Cut(key, ".json")
		if base != key && generation != formatGeneration(m.getGeneration()) && err == nil {
			err = m.retireAccount(ctx, key, base+".key"+generation)
		}
	}
	if err != nil && ctx.Err() == nil {
		m.cfg.Logger.Warn("cannot deactivate the account with the old key", "error", err,
			"advice", "restart a node to try again")
	}
}

func (m *Manager) retireAccount(ctx context.Context, accountKey, secretKey string) error {
	locked, unlock, err := m.locks.tryLock(ctx, accountKey)
	if unlock == nil {
		return err
	}
	defer unlock()

	var texts [2][]byte
	for i, key := range []string{accountKey, secretKey} {
		e, err := m.vault.GetLatest(locked, key)
		if e == nil {
			return err // if there is none, another process has been first
		}
		texts[i] = e.Value
	}

	var a protocol.Account
	if err := json.Unmarshal(texts[0], &a); err != nil {
		return err
	}
	if a.PrivateKey, err = certmagic.PEMDecodePrivateKey(texts[1]); err != nil {
		return err
	}
	a = protocol.Account{Location: a.Location, PrivateKey: a.PrivateKey,
		Status: protocol.StatusDeactivated}
	if _, err := m.newClient().UpdateAccount(locked, a); err != nil {
		return err
	}

	if err := m.vault.Put(locked, secretKey, nil); err != nil {
		return err
	}
	return m.vault.Put(locked, accountKey, nil)
}
