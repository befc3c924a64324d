package httpport

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Tokens are those of `token create`. *tokens.Service describes the methods.
type Tokens interface {
	HasTokens() bool
	FindByText(text string) (*tokens.Token, error)
	FindValid(id string) (*tokens.Token, error)
	Admit(tcp.Principal) error
}

// isClusterToken reports whether a text is meant as one of Tokens. The token of --admin-token-file
// may look like anything, so it comes first.
func (g *guard) isClusterToken(text string) bool {
	return g.tokens != nil && strings.Contains(text, secure.AccessTokenPrefix) && !g.isToken(text)
}

// nameTokenCookie differs between ports: browsers send a host's cookies to all of them.
func nameTokenCookie(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	if _, err := strconv.Atoi(port); err != nil {
		port = ""
	}
	return "ringfence_token" + port
}

// signSession returns the value of a token's cookie. It is valid on all nodes, ends with the token,
// and cannot buy a certificate. It has the token's proof, or whoever reads the list of tokens in a
// backup could make one.
func signSession(t *tokens.Token, until string, proof []byte) string {
	m := hmac.New(sha256.New, t.SessionKey)
	m.Write([]byte("console " + until))
	return t.ID + "." + until + "." + hex.EncodeToString(m.Sum(nil)) + "." +
		hex.EncodeToString(proof)
}

var errTwoSessions = errors.New("the browser has the cookies of two tokens; delete this site's " +
	"cookies, and serve the console over HTTPS")

// findSession returns the token of a request's cookie. Without one, it returns nil and no error.
func (g *guard) findSession(r *http.Request) (*tokens.Token, error) {
	if g.tokens == nil {
		return nil, nil
	}
	var found *tokens.Token
	var refusal error
	for _, c := range g.listCookies(r, nameTokenCookie(r)) {
		id, rest, _ := strings.Cut(c.Value, ".")
		until, _, _ := strings.Cut(rest, ".")
		end, _ := strconv.ParseInt(until, 10, 64)
		if time.Now().Unix() >= end {
			continue
		}
		t, err := g.tokens.FindValid(id)
		proof, _ := hex.DecodeString(rest[strings.LastIndex(rest, ".")+1:])
		if err == nil && hmac.Equal(secure.HashProof(proof), t.Hash) &&
			hmac.Equal([]byte(c.Value), []byte(signSession(t, until, proof))) {
			if found != nil && found.ID != t.ID { // without TLS, a Worker's site can set one too
				return nil, errTwoSessions
			}
			found = t
		}
		if transport.CodeOf(err) == transport.CodeBusy { // other errors would name the token
			refusal = err
		}
	}
	if found != nil {
		return found, nil
	}
	return nil, refusal
}
