package httpport

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
)

// sessionTime is how long a console login lasts.
const sessionTime = 30 * 24 * time.Hour

// session is a console login. Its cookie has the value ID.UNTIL.PROOF.SIGNATURE, which is valid on
// all nodes, ends with its token, and neither reveals the token nor buys a certificate.
//
// For the node's own token, ID and PROOF are empty, and that token is the key. For one of Tokens,
// the key is its SessionKey. The signature covers all fields, so neither kind can pass as the
// other, even with equal keys. A session carries no role: each request looks its token up.
type session struct {
	tokenID string
	until   int64 // in Unix seconds
	// proof shows that the browser once knew the token. Without it, whoever reads a SessionKey in
	// a backup could forge a session.
	proof []byte
}

func sign(key []byte, text string) string {
	m := hmac.New(sha256.New, key)
	m.Write([]byte("console " + text))
	return hex.EncodeToString(m.Sum(nil))
}

// encode returns the value of the session's cookie.
func (s session) encode(key []byte) string {
	text := fmt.Sprintf("%s.%d.%x", s.tokenID, s.until, s.proof)
	return text + "." + sign(key, text)
}

// matches reports whether a cookie is exactly this session, signed with key.
func (s session) matches(c *http.Cookie, key []byte) bool {
	return hmac.Equal([]byte(c.Value), []byte(s.encode(key)))
}

// claimedSession returns what a cookie claims, unless it is malformed or has expired. The caller
// must verify the claim with matches.
func claimedSession(c *http.Cookie) (s session, ok bool) {
	fields := strings.SplitN(c.Value, ".", 4)
	if len(fields) != 4 {
		return s, false
	}

	until, badTime := strconv.ParseInt(fields[1], 10, 64)
	proof, badProof := hex.DecodeString(fields[2])
	s = session{tokenID: fields[0], until: until, proof: proof}
	return s, badTime == nil && badProof == nil && time.Now().Unix() < until
}

// hasNodeSession reports whether a request has a session for the node's own token, which must not
// be empty.
func (g *guard) hasNodeSession(r *http.Request) bool {
	return slices.ContainsFunc(g.listCookies(r, g.nodeCookieName()), func(c *http.Cookie) bool {
		s, ok := claimedSession(c)
		return ok && s.tokenID == "" && s.matches(c, []byte(g.token))
	})
}

var errTwoSessions = errors.New("the browser has the cookies of two tokens; delete this site's " +
	"cookies, and serve the console over HTTPS")

// findTokenSession returns the one of Tokens for which a request has a session. Without such a
// session, it returns nil and no error.
func (g *guard) findTokenSession(r *http.Request) (*tokens.Token, error) {
	if g.tokens == nil {
		return nil, nil
	}

	var found *tokens.Token
	var refusal error
	for _, c := range g.listCookies(r, tokenCookieName(r)) {
		s, ok := claimedSession(c)
		if !ok || s.tokenID == "" {
			continue
		}
		t, err := g.tokens.FindValid(s.tokenID)
		if transport.CodeOf(err) == transport.CodeBusy { // other errors would name the token
			refusal = err
		}
		if err != nil || !hmac.Equal(secure.HashProof(s.proof), t.Hash) ||
			!s.matches(c, t.SessionKey) {
			continue
		}
		if found != nil && found.ID != t.ID { // without TLS, a Worker's site can set one too
			return nil, errTwoSessions
		}
		found = t
	}

	if found != nil {
		return found, nil
	}
	return nil, refusal
}
