package acme

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/acmetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func (p *port) storedAccounts() []storedAccount {
	all, _ := p.listAccounts(p.t.Context())
	return all
}

func TestRefusedOrderReplacesNoKeyWhileItsAccountIsValid(t *testing.T) {
	p := startPort(t, 0)
	p.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/"+acmetest.NewOrder {
			return false
		}
		acmetest.Refuse(w, 403, "unauthorized", "Account may not use a deactivated authorization")
		return true
	})

	p.deploy("refused.test")
	p.awaitTrouble("refused.test: the CA refuses")
	if p.rekeyed.Load() {
		t.Error("all keys are replaced")
	}
}

func TestCAThatNeedsAnExternalAccountIsExplained(t *testing.T) {
	p := startPort(t, 0)
	p.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/"+acmetest.NewAccount {
			return false
		}
		acmetest.Refuse(w, 403, "externalAccountRequired", "no binding")
		return true
	})

	p.deploy("bound.test")
	p.awaitTrouble("bound.test: the CA requires an external account binding")
}

func TestAccountThatCannotBeDeactivatedDelaysNoOther(t *testing.T) {
	slowtest.Only(t)
	p := startPort(t, 0)
	p.deploy("accounts.test")
	p.await("it is served", func() bool { return p.has("accounts.test") })

	// These sort before and after the real account.
	key := p.storedAccounts()[0].key
	folder := key[:strings.Index(key, accountsPart)] + accountsPart
	for _, name := range []string{"a/a.json", "a/a.key", "z/z.json", "z/z.key"} {
		if err := p.vault.Put(t.Context(), folder+name, []byte("damaged")); err != nil {
			t.Fatal(err)
		}
	}

	if err := p.vault.Put(t.Context(), generationKey, []byte("next")); err != nil {
		t.Fatal(err)
	}
	p.await("the real account is retired", func() bool {
		e, err := p.vault.Get(t.Context(), key)
		return e == nil && err == nil
	})
	if p.ca.Count(acmetest.Account) == 0 {
		t.Error("the CA was not asked")
	}
}

func TestOnlyTheCAConfirmsARevocation(t *testing.T) {
	slowtest.Only(t)
	p := startPort(t, 0)
	p.deploy("page.test")
	p.await("it is served", func() bool { return p.has("page.test") })
	pair, _ := p.findCertificate("page.test")

	var body atomic.Value
	p.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/"+acmetest.Revoke {
			return false
		}
		fmt.Fprint(w, body.Load())
		return true
	})
	for _, text := range []string{"", "<html>Back soon</html>"} {
		body.Store(text)
		if p.revoke(t.Context(), pair) == nil {
			t.Errorf("%q counts as a revocation", text)
		}
	}

	p.ca.Intercept(nil)
	if err := p.revoke(t.Context(), pair); err != nil {
		t.Error(err)
	}
}
