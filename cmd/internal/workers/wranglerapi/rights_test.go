package wranglerapi

import (
	"cmp"
	"crypto/rand"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// tokenList has tokens whose text is "secret-" and their ID.
type tokenList struct {
	known  map[string]*tokens.Token
	unread []*tokens.Token // until Refresh
}

func (l *tokenList) add(id, role string, workers ...string) *tokens.Token {
	if l.known == nil {
		l.known = map[string]*tokens.Token{}
	}
	l.known[id] = &tokens.Token{ID: id, Name: id, Role: role, Workers: workers,
		SessionKey: []byte(rand.Text())}
	return l.known[id]
}

func (l *tokenList) FindByText(text string) (*tokens.Token, error) {
	if id, ok := strings.CutPrefix(text, "secret-"); ok {
		return l.FindValid(id)
	}
	return nil, forbid("it is no token")
}

func (l *tokenList) FindValid(id string) (*tokens.Token, error) {
	if t := l.known[id]; t != nil {
		return t, nil
	}
	return nil, forbid("the token is revoked")
}

func (l *tokenList) Refresh() bool {
	for _, t := range l.unread {
		l.known[t.ID] = t
	}
	return true
}

func issueTestTicket(t testing.TB, token *tokens.Token, purpose string, life time.Duration) string {
	q := &request{token: token, secret: "secret-" + token.ID, worker: "shop"}
	text, err := q.issueTicket(purpose, "data", time.Now().Add(life))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// listAllowedRoles is written apart from the routes' own rights, which it checks.
func listAllowedRoles(pattern string) []string {
	switch {
	case regexp.MustCompile(root + `/(user|accounts$|memberships)`).MatchString(pattern):
		return []string{"admin", "deployer", "reader", "client"}
	case strings.Contains(pattern, "/d1/database/"):
	case strings.HasPrefix(pattern, "GET ") || strings.Contains(pattern, "/tails"):
		return []string{"admin", "deployer", "reader"}
	}
	return []string{"admin", "deployer"}
}

func TestEachRouteRefusesStrangers(t *testing.T) {
	list := new(tokenList)
	s := New(Config{Tokens: list, Logger: slog.New(slog.DiscardHandler)})
	s.Close() // so a request that is admitted gets 503, and needs no cluster
	admin, revoked := list.add("admin", "admin"), list.add("revoked", "admin")
	delete(list.known, "revoked")
	forged := *admin
	forged.SessionKey = []byte("of another cluster")

	wildcard := regexp.MustCompile(`\{.*?\}`)
	for _, r := range s.listRoutes() {
		method, path, _ := strings.Cut(r.pattern, " ")
		send := func(credential string, fromWorker bool) int {
			path := strings.NewReplacer("{worker}", "shop",
				"{ticket}", cmp.Or(credential, "x")).Replace(path)
			q := httptest.NewRequest(method, wildcard.ReplaceAllString(path, "x"), nil)
			q.Header.Set("Authorization", "Bearer "+credential)
			if fromWorker {
				origin.MarkWorker(q.Header)
			}
			w := httptest.NewRecorder()
			s.ServeHTTP(w, q)
			return w.Code
		}
		prove := func(token *tokens.Token) string {
			if r.purpose != "" {
				return issueTestTicket(t, token, r.purpose, time.Minute)
			}
			return "secret-" + token.ID
		}
		refused := map[string]string{
			"no token":                    "",
			"a revoked token":             prove(revoked),
			"an expired ticket":           issueTestTicket(t, admin, r.purpose, -time.Second),
			"a ticket for something else": issueTestTicket(t, admin, "else", time.Minute),
			"a ticket of another cluster": issueTestTicket(t, &forged, r.purpose, time.Minute),
		}
		// TestAPIKeepsDeployersApart has the routes that name no Worker.
		if r.purpose != "" || strings.Contains(path, "{worker}") {
			refused["a deployer of another Worker"] = prove(list.add("other", "deployer", "blog"))
		}
		for _, role := range []string{"admin", "deployer", "reader", "client"} {
			credential := prove(list.add("as-"+role, role, "shop"))
			if !slices.Contains(listAllowedRoles(r.pattern), role) {
				refused["the role "+role] = credential
			} else if got := send(credential, false); got != http.StatusServiceUnavailable &&
				role != "reader" { // a route may need more than it shows
				t.Errorf("%s does not admit the role %s: %d", r.pattern, role, got)
			}
		}
		for who, credential := range refused {
			if got := send(credential, false); got != http.StatusForbidden {
				t.Errorf("%s answers %s with %d", r.pattern, who, got)
			}
		}
		if got := send(prove(admin), true); got != http.StatusForbidden {
			t.Errorf("%s answers a Worker with %d", r.pattern, got)
		}
	}
}
