// Command login keeps a diary for each user of an OpenID Connect provider, such as Keycloak, Dex or
// Google. Callers send the ID token that the provider has given them, and can read only their own
// diary.
//
//	OIDC_ISSUER=https://accounts.example.com OIDC_CLIENT=diary go run ./actor/examples/login up
//	curl -H "Authorization: Bearer $TOKEN" -d '"sunny"' localhost:7423/v1/objects/Diary/$SUBJECT/Write
package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd"
)

func main() {
	logins := &logins{issuer: os.Getenv("OIDC_ISSUER"), client: os.Getenv("OIDC_CLIENT")}
	cmd.App{
		Classes:      []actor.Class{actor.Define("Diary", newDiary)},
		Authenticate: logins.authenticate,
		Authorize:    authorize,
	}.Main()
}

// logins checks the ID tokens of one provider.
type logins struct {
	issuer, client string

	mu       sync.Mutex
	verifier *oidc.IDTokenVerifier // nil until the provider has answered once
}

// authenticate runs in each process that serves the web port.
func (l *logins) authenticate(r *http.Request) (actor.Principal, error) {
	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok {
		return actor.Principal{}, errors.New("send your ID token as a bearer token")
	}
	verifier, err := l.provider()
	if err != nil {
		return actor.Principal{}, err
	}
	id, err := verifier.Verify(r.Context(), token)
	if err != nil {
		return actor.Principal{}, errors.New("the ID token is not valid: log in again")
	}
	return actor.Principal{Role: "user", Name: id.Subject}, nil
}

// provider asks the provider for its keys at the first login. The library fetches new ones when
// they change, so its context must not end with a request.
func (l *logins) provider() (*oidc.IDTokenVerifier, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.verifier == nil {
		p, err := oidc.NewProvider(context.Background(), l.issuer)
		if err != nil {
			return nil, fmt.Errorf("the provider of logins does not answer: %w", err)
		}
		l.verifier = p.Verifier(&oidc.Config{ClientID: l.client})
	}
	return l.verifier, nil
}

// authorize runs on the node that owns the object.
func authorize(_ context.Context, a actor.Access) error {
	switch {
	case a.Caller.Role == "admin": // an operator, by certificate or by the token of --admin-token-file
		return nil
	case a.Caller.Role != "user":
		return errors.New("log in first")
	case a.Action != actor.ActionCall || a.Object.Class != "Diary" || a.Object.Key != a.Caller.Name:
		return errors.New("this is not your diary")
	}
	return nil
}

// Diary is the diary of one user. Its key is the user's subject at the provider.
type Diary struct{ s *actor.State }

func newDiary(_ context.Context, s *actor.State) (*Diary, error) { return &Diary{s}, nil }

// Write adds a line and returns how many there are.
func (d *Diary) Write(ctx context.Context, line string) (int, error) {
	lines, err := d.Read(ctx)
	if err != nil {
		return 0, err
	}
	lines = append(lines, line)
	return len(lines), d.s.Storage().Put(ctx, "lines", lines)
}

// Read returns all lines.
func (d *Diary) Read(ctx context.Context) ([]string, error) {
	lines, _, err := actor.Get[[]string](ctx, d.s.Storage(), "lines")
	return lines, err
}
