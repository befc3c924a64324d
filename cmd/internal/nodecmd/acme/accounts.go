package acme

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/caddyserver/certmagic"
	protocol "github.com/mholt/acmez/v3/acme"
)

// storedAccount has the keys under which certmagic keeps an account in the vault.
type storedAccount struct {
	key, secretKey string
	generation     string // as formatGeneration returns it
}

func (m *Manager) listAccounts(ctx context.Context) (all []storedAccount, _ error) {
	ca := certmagic.StorageKeys.Safe(m.issuer.Load().ordering.IssuerKey())
	keys, err := m.vault.List(ctx, storagePrefix+"acme/"+ca+accountsPart)
	for _, key := range keys {
		if base, generation, ok := strings.Cut(key, ".json"); ok {
			all = append(all, storedAccount{key, base + ".key" + generation, generation})
		}
	}
	return all, err
}

// updateAccount asks the CA to give an account a status. An empty status changes nothing. It does
// nothing if another process has deleted the account.
func (m *Manager) updateAccount(ctx context.Context, s storedAccount, status string) error {
	var texts [2][]byte
	for i, key := range []string{s.key, s.secretKey} {
		e, err := m.vault.GetLatest(ctx, key)
		if e == nil {
			return err
		}
		texts[i] = e.Value
	}

	var a protocol.Account
	if err := json.Unmarshal(texts[0], &a); err != nil {
		return err
	}
	secret, err := certmagic.PEMDecodePrivateKey(texts[1])
	if err != nil {
		return err
	}
	_, err = m.newClient().UpdateAccount(ctx,
		protocol.Account{Location: a.Location, PrivateKey: secret, Status: status})
	return err
}

func hasProblem(err error, problemType string) bool {
	p, _ := errors.AsType[protocol.Problem](err)
	return p.Type == problemType
}

// isAccountGone reports whether an order has failed because its account is deactivated.
//
// RFC 8555 has no problem type for that, each CA has its own words, and a failed challenge is
// "unauthorized" too. But only such an account is refused access to itself (section 7.3.6).
func (m *Manager) isAccountGone(ctx context.Context, generation string, failure error) bool {
	if !hasProblem(failure, protocol.ProblemTypeUnauthorized) {
		return false
	}

	accounts, _ := m.listAccounts(ctx) // after an error, the next order finds out
	for _, a := range accounts {
		if a.generation == formatGeneration(generation) &&
			hasProblem(m.updateAccount(ctx, a, ""), protocol.ProblemTypeUnauthorized) {
			return true
		}
	}

	// A Rekey during the order may have deleted the account already.
	e, _ := m.vault.GetLatest(ctx, generationKey)
	return e != nil && string(e.Value) != generation
}

// retireAccounts deactivates and deletes the accounts of earlier generations. The CA remembers
// their validations, so whoever has such a key could get certificates for weeks.
func (m *Manager) retireAccounts(ctx context.Context) {
	accounts, err := m.listAccounts(ctx)
	for _, a := range accounts {
		if a.generation != formatGeneration(m.getGeneration()) {
			err = errors.Join(err, m.retireAccount(ctx, a))
		}
	}
	if err != nil && ctx.Err() == nil {
		m.cfg.Logger.Warn("cannot deactivate the account with the old key", "error", err,
			"advice", "restart a node to try again")
	}
}

func (m *Manager) retireAccount(ctx context.Context, a storedAccount) error {
	locked, unlock, err := m.locks.tryLock(ctx, a.key)
	if unlock == nil {
		return err
	}
	defer unlock()

	err = m.updateAccount(locked, a, protocol.StatusDeactivated)
	if err != nil && !hasProblem(err, protocol.ProblemTypeUnauthorized) &&
		!hasProblem(err, protocol.ProblemTypeAccountDoesNotExist) {
		return err
	}

	if err := m.vault.Put(locked, a.secretKey, nil); err != nil {
		return err
	}
	return m.vault.Put(locked, a.key, nil)
}
