package tokens

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Revoked says what a revocation has ended, and what it has not.
type Revoked struct {
	Tokens      []Token `json:"tokens"`
	Certificate string  `json:"certificate,omitempty"` // ROLE/NAME
	// Created are the tokens that the holder has made, or the holders of those, and that are still
	// valid or have added a node.
	Created []Token `json:"created"`
}

// revoke ends the tokens with a name or an ID. ROLE/NAME also ends the certificates that were
// issued by hand. It may be repeated.
func (l *List) revoke(what string, now time.Time) (*Revoked, error) {
	out := &Revoked{Tokens: []Token{}, Created: []Token{}}
	if strings.Contains(what, "/") {
		if err := l.revokeCertificate(what, now); err != nil {
			return nil, err
		}
		out.Certificate = what
	}
	l.Tokens = slices.Clone(l.Tokens)
	for i := range l.Tokens {
		if t := &l.Tokens[i]; what == t.Name || what == t.ID || what == describe(t.Principal()) {
			if t.Revoked.IsZero() {
				t.Revoked = now
			}
		}
	}
	holders := map[string]bool{}          // by the IDs of their tokens
	for _, t := range l.Redact().Tokens { // a creator comes before what it has made
		switch {
		case what == t.Name || what == t.ID || what == describe(t.Principal()):
			holders[t.ID], out.Tokens = true, append(out.Tokens, t)
		case holders[t.ByToken] || t.ByToken == "" && t.By == out.Certificate:
			holders[t.ID] = true
			if t.FindState(now) == StateValid || !t.Used.IsZero() {
				out.Created = append(out.Created, t)
			}
		}
	}
	if len(out.Tokens) == 0 && out.Certificate == "" {
		return nil, fmt.Errorf("no token has the name %.80q; see `token list`, or give ROLE/NAME "+
			"for a certificate", what)
	}
	return out, nil
}

func (l *List) revokeCertificate(what string, now time.Time) error {
	var id secure.Identity
	id.Role, id.Name, _ = strings.Cut(what, "/")
	if id.Role == tcp.RoleDeployer { // only tokens have that role
		return secure.CheckName(id.Name)
	}
	switch err := id.CheckPrincipal(); {
	case err != nil:
		return err
	case id.Role == tcp.RoleNode:
		// Nodes may share a certificate, and members that refuse each other could not undo that.
		return fmt.Errorf("a node's certificate cannot be revoked; use `remove`, and rotate the CA")
	case l.isRevoked(what):
		return nil
	case len(l.Revoked) >= MaxRevoked:
		return fmt.Errorf("a cluster has at most %d revoked certificates; rotate the CA",
			MaxRevoked)
	}
	l.Revoked = append(slices.Clone(l.Revoked), Revocation{what, now})
	return nil
}
