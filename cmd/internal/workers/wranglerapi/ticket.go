package wranglerapi

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
)

// ticket stands for a token where Wrangler sends none: in the URL of a tail, and for the upload of
// assets. It is valid on all nodes, for one purpose and Worker, and ends with its token.
type ticket struct {
	Secret  string `json:"secret"` // the token's text, with which any node can log in
	Worker  string `json:"worker"`
	Expires int64  `json:"expires"` // in Unix seconds
	Data    string `json:"data,omitempty"`
}

var encoding = base64.RawURLEncoding

// newCipher derives its key from one that only the nodes have, so a ticket reveals no token.
func newCipher(t *tokens.Token) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, t.SessionKey, nil, "wrangler ticket", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// issueTicket returns a ticket for the request's token and Worker. It has the form of a JWT, from
// which Wrangler reads the expiry.
func (q *request) issueTicket(purpose, data string, expires time.Time) (string, error) {
	aead, err := newCipher(q.token)
	if err != nil {
		return "", err
	}
	// Both have only strings and numbers.
	plain, _ := json.Marshal(ticket{q.secret, q.worker, expires.Unix(), data})
	claims, _ := json.Marshal(map[string]any{"exp": expires.Unix(), "sub": q.token.ID})
	return fmt.Sprintf("%s.%s.%s", encoding.EncodeToString([]byte("{}")),
		encoding.EncodeToString(claims),
		encoding.EncodeToString(aead.Seal(nil, nil, plain, []byte(purpose)))), nil
}

var errTicket = forbid("the ticket is invalid or has expired; run the command again")

func (s *Server) openTicket(text, purpose string) (*ticket, error) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return nil, errTicket
	}
	var claims struct{ Sub string }
	b, errClaims := encoding.DecodeString(parts[1])
	sealed, errSealed := encoding.DecodeString(parts[2])
	if errClaims != nil || errSealed != nil || json.Unmarshal(b, &claims) != nil {
		return nil, errTicket
	}
	token, err := s.Tokens.FindValid(claims.Sub)
	if err != nil && s.Tokens.Refresh() { // another node may just have created it
		token, err = s.Tokens.FindValid(claims.Sub)
	}
	if err != nil { // its text would name the token to somebody who may not hold it
		if convertError(err).Code == codeUnavailable {
			return nil, err
		}
		return nil, errTicket
	}
	aead, err := newCipher(token)
	if err != nil {
		return nil, err
	}
	t := new(ticket)
	plain, err := aead.Open(nil, nil, sealed, []byte(purpose))
	if err != nil || json.Unmarshal(plain, t) != nil || time.Now().Unix() >= t.Expires {
		return nil, errTicket
	}
	return t, nil
}
