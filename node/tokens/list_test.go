package tokens

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

var (
	noon = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)
	root = tcp.Principal{Role: tcp.RoleNode, Name: "n1"}
)

func makeToken(name, role string) Token {
	secret := secure.NewAccessToken()
	return Token{ID: secret.ID(), Hash: secret.Hash(), Name: name, Role: role}
}

func mustAdd(t *testing.T, l *List, token Token, by tcp.Principal) tcp.Principal {
	t.Helper()
	if err := l.add(token, by, noon); err != nil {
		t.Fatal(err)
	}
	return token.Principal()
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestRevocationListsWhatTheHolderHasCreated(t *testing.T) {
	l := new(List)
	ann := mustAdd(t, l, makeToken("ann", tcp.RoleAdmin), root)
	bob := mustAdd(t, l, makeToken("bob", tcp.RoleAdmin), ann)
	server := mustAdd(t, l, makeToken("server", tcp.RoleNode), bob)
	mustAdd(t, l, makeToken("by-hand", tcp.RoleReader), tcp.Principal{Role: "admin", Name: "ann"})
	mustAdd(t, l, makeToken("other", tcp.RoleAdmin), root)
	if err := l.use(server.Token, []byte("key"), noon); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][2]string{{"bob", "server"}, {"ann", "server"},
		{"admin/ann", "server by-hand"}} {
		r, err := l.revoke(c[0], noon)
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, made := range r.Created {
			names = append(names, made.Name)
			if made.Hash != nil || made.Key != nil {
				t.Errorf("the response has the hash or key of %s", made.Name)
			}
		}
		if got := strings.Join(names, " "); got != c[1] {
			t.Errorf("%s has created %q, want %q", c[0], got, c[1])
		}
	}
	// A node that has not heard of the revocation yet passes the request on.
	wantError(t, l.add(makeToken("late", tcp.RoleAdmin), ann, noon), "was revoked")
	wantError(t, l.admit(tcp.Principal{Role: "admin", Name: "ann"}, noon), "another name")
	if err := l.admit(tcp.Principal{Role: "admin", Name: "ann2"}, noon); err != nil {
		t.Error(err)
	}
	// The name is free again, and its new holder does not revive the old token.
	if again := mustAdd(t, l, makeToken("ann", tcp.RoleAdmin), root); l.admit(again, noon) != nil {
		t.Error(l.admit(again, noon))
	}
	wantError(t, l.admit(ann, noon), "was revoked")
}

func TestListRefuses(t *testing.T) {
	l, ann := new(List), makeToken("ann", tcp.RoleReader)
	ann.Expires = noon.Add(time.Hour)
	who := mustAdd(t, l, ann, root)
	mustAdd(t, l, ann, root) // a repeated request
	wantError(t, l.add(makeToken("ann", tcp.RoleAdmin), root, noon), "choose another name")
	wantError(t, l.add(makeToken("a/b", tcp.RoleAdmin), root, noon), "letters, digits")
	wantError(t, l.add(makeToken("ci", tcp.RoleDeployer), root, noon), "--worker NAME")
	wantError(t, l.add(makeToken("web", tcp.RoleGateway), root, noon), "want one of")
	wantError(t, l.admit(who, ann.Expires), "expired on 2030-01-02 13:00")
	who.Role = tcp.RoleAdmin
	wantError(t, l.admit(who, noon), "does not know")
	for what, text := range map[string]string{"anna": "token list", "node/n1": "rotate the CA",
		"boss/ann": "want one of"} {
		_, err := l.revoke(what, noon)
		wantError(t, err, text)
	}
	if len(l.Tokens) != 1 || l.admit(ann.Principal(), noon) != nil {
		t.Errorf("the list has changed: %+v", l)
	}
}

func TestTokenOfALostAuthorityYieldsItsName(t *testing.T) {
	l, lost, next := new(List), makeToken("ann", tcp.RoleAdmin), makeToken("ann", tcp.RoleAdmin)
	lost.Authority, next.Authority = []byte("lost"), []byte("new")
	old := mustAdd(t, l, lost, root)
	mustAdd(t, l, next, root)
	wantError(t, l.admit(old, noon), "was revoked")
}

func TestNodeTokenBindsToItsFirstKey(t *testing.T) {
	l, token := new(List), makeToken("server", tcp.RoleNode)
	token.Expires = noon.Add(NodeTime)
	mustAdd(t, l, token, root)
	for range 2 {
		if err := l.use(token.ID, []byte("first"), noon); err != nil {
			t.Fatal(err)
		}
	}
	wantError(t, l.use(token.ID, []byte("second"), noon), "another server")
	wantError(t, l.use(token.ID, []byte("first"), token.Expires), "expired")
}

func TestListIsBounded(t *testing.T) {
	t.Parallel()
	l := new(List)
	for i := range 2 * MaxTokens {
		token := makeToken(fmt.Sprint("t", i), tcp.RoleReader)
		if i < MaxTokens {
			token.Revoked = noon
		}
		l.Tokens = append(l.Tokens, token)
	}
	last := makeToken("last", tcp.RoleReader)
	wantError(t, l.add(last, root, noon), "revoke some")
	if _, err := l.revoke("t1500", noon); err != nil {
		t.Fatal(err)
	}
	mustAdd(t, l, last, root)
	if len(l.Tokens) != 2*MaxTokens || l.Tokens[0].Name != "t1" {
		t.Errorf("it has %d tokens, from %s", len(l.Tokens), l.Tokens[0].Name)
	}
}
