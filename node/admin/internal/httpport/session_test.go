package httpport

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// validTokens knows the tokens that are neither revoked nor expired.
type validTokens struct {
	Tokens
	byID map[string]*tokens.Token
}

func (v validTokens) FindValid(id string) (*tokens.Token, error) {
	if t := v.byID[id]; t != nil {
		return t, nil
	}
	return nil, errors.New("unknown token")
}

// All tokens share one key here, so that only the format can keep their sessions apart.
func TestSessionCountsOnlyForItsOwnToken(t *testing.T) {
	pages, err := origin.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	key := []byte("secret")
	proof := []byte("proof")
	valid := validTokens{byID: map[string]*tokens.Token{}}
	for id, role := range map[string]string{"ann": tcp.RoleReader, "bob": tcp.RoleAdmin} {
		valid.byID[id] = &tokens.Token{ID: id, Role: role, SessionKey: key,
			Hash: secure.HashProof(proof)}
	}
	g := &guard{token: string(key), pages: pages, tokens: valid}

	later := time.Now().Add(time.Hour).Unix()
	node := session{until: later}.encode(key)
	ann := session{"ann", later, proof}.encode(key)
	bob := session{"bob", later, proof}.encode(key)
	annSigned := ann[strings.LastIndex(ann, "."):]
	asNode := g.nodeCookieName() + "="
	const asToken = "ringfence_token="

	for name, c := range map[string]struct{ cookie, role string }{
		"node":             {asNode + node, tcp.RoleAdmin},
		"token":            {asToken + ann, tcp.RoleReader},
		"token first":      {asNode + node + "; " + asToken + ann, tcp.RoleReader},
		"two tokens":       {asToken + ann + "; " + asToken + bob, ""},
		"node as token":    {asToken + node, ""},
		"token as node":    {asNode + ann, ""},
		"without its ID":   {asNode + strings.TrimPrefix(ann, "ann"), ""},
		"only signature":   {asNode + node[:strings.LastIndex(node, ".")] + annSigned, ""},
		"another ID":       {asToken + "bob" + strings.TrimPrefix(ann, "ann"), ""},
		"without a proof":  {asToken + session{"ann", later, nil}.encode(key), ""},
		"revoked":          {asToken + session{"eve", later, proof}.encode(key), ""},
		"expired node":     {asNode + session{until: 1}.encode(key), ""},
		"expired token":    {asToken + session{"ann", 1, proof}.encode(key), ""},
		"node, other key":  {asNode + session{until: later}.encode(nil), ""},
		"token, other key": {asToken + session{"ann", later, proof}.encode(nil), ""},
	} {
		r := httptest.NewRequest("GET", "/v1/admin/status", nil)
		r.Header.Set("Cookie", c.cookie)
		if who, err := g.admit(r); who.Role != c.role || (err == nil) != (c.role != "") {
			t.Errorf("%s: got the role %q and %v, want %q", name, who.Role, err, c.role)
		}
	}
}
