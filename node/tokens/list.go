package tokens

import (
	"bytes"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Limits of a list.
const (
	MaxTokens  = 1000 // that are valid, and as many that have ended
	MaxRevoked = 1000 // certificates
	MaxStores  = 100  // that one token has reserved
	maxWorkers = 32   // of one token
	// NodeTime is how long a token with the role node lasts at most.
	NodeTime = time.Hour
)

// Roles are the roles that a token can have.
var Roles = []string{tcp.RoleAdmin, tcp.RoleDeployer, tcp.RoleReader, tcp.RoleClient, tcp.RoleNode}

// List is stored as JSON, so its tags never change. Its slices are shared, and never changed in
// place.
type List struct {
	Revision uint64       `json:"revision"`
	Tokens   []Token      `json:"tokens"` // the oldest first
	Revoked  []Revocation `json:"revoked_certificates"`
}

// Token is what the cluster knows of a token.
type Token struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Role    string    `json:"role"`
	Workers []string  `json:"workers,omitempty"` // of a deployer
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // zero: never
	Revoked time.Time `json:"revoked,omitzero"`
	Used    time.Time `json:"used,omitzero"` // only of a node's token

	// ShowIDs lets a reader see the IDs in paths.
	ShowIDs bool `json:"show_ids,omitempty"`

	By      string `json:"by"`                 // ROLE/NAME of its creator
	ByToken string `json:"by_token,omitempty"` // the ID of the creator's token

	// Stores, as Class/Key, were empty and unbound when a deployer first used them. A project's
	// migrations run before its first deployment.
	Stores []string `json:"stores,omitempty"`

	// API is the URL at which the token's holder reaches Cloudflare's API, if the node that has
	// created the token serves that. Only Create returns it.
	API string `json:"api_base_url,omitempty"`

	// Untrusted says that the node no longer has the token's CA, as after a rotation or a restore on
	// a new server. Only Read returns it.
	Untrusted bool `json:"untrusted,omitempty"`

	// These never leave the nodes.
	Hash []byte `json:"hash,omitempty"` // of the secret
	Key  []byte `json:"key,omitempty"`  // the public key that has used a node's token
	// SessionKey signs the cookies of the console, so that their holder cannot prolong them.
	SessionKey []byte `json:"session_key,omitempty"`
	Authority  []byte `json:"authority,omitempty"` // the fingerprint that the token was made with
}

// Revocation refuses all certificates with a role and a name that were issued by hand.
type Revocation struct {
	Certificate string    `json:"certificate"` // ROLE/NAME
	Revoked     time.Time `json:"revoked"`
}

// The states of a token.
const (
	StateValid     = "valid"
	StateExpired   = "expired"
	StateRevoked   = "revoked"
	StateUsed      = "used"
	StateUntrusted = "untrusted"
)

// FindState returns the state of t.
func (t *Token) FindState(now time.Time) string {
	switch {
	case !t.Revoked.IsZero():
		return StateRevoked
	case !t.Used.IsZero():
		return StateUsed
	case t.hasExpired(now):
		return StateExpired
	case t.Untrusted:
		return StateUntrusted
	}
	return StateValid
}

func (t *Token) hasExpired(now time.Time) bool {
	return !t.Expires.IsZero() && !now.Before(t.Expires)
}

// Principal returns the holder of t.
func (t *Token) Principal() tcp.Principal {
	return tcp.Principal{Role: t.Role, Name: t.Name, Token: t.ID}
}

func forbid(format string, args ...any) error {
	return transport.Refuse(transport.CodeForbidden, format, args...)
}

const askAgain = "ask an admin for a new one, or run `token create` as root on a server"

var errUnknown = forbid("this cluster does not know the token; " + askAgain)

// check returns an error unless t may be used.
func (t *Token) check(now time.Time) error {
	switch {
	case !t.Revoked.IsZero():
		return forbid("the token %s was revoked on %s; %s", t.Name, formatTime(t.Revoked), askAgain)
	case t.hasExpired(now):
		return forbid("the token %s expired on %s; %s", t.Name, formatTime(t.Expires), askAgain)
	}
	return nil
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// find returns the token with an ID, or nil.
func (l *List) find(id string) *Token {
	if i := slices.IndexFunc(l.Tokens, func(t Token) bool { return t.ID == id }); i >= 0 {
		return &l.Tokens[i]
	}
	return nil
}

// match returns the token with an ID and a hash, or nil.
func (l *List) match(id string, hash []byte) *Token {
	if t := l.find(id); t != nil && subtle.ConstantTimeCompare(t.Hash, hash) == 1 {
		return t
	}
	return nil
}

// admit returns an error unless the holder of a valid certificate may be connected.
func (l *List) admit(who tcp.Principal, now time.Time) error {
	if who.Token == "" {
		if l.isRevoked(describe(who)) {
			return forbid("the certificate %s is revoked; issue one with another name",
				describe(who))
		}
		return nil
	}
	t := l.find(who.Token)
	if t == nil || t.Principal() != who {
		return errUnknown
	}
	return t.check(now)
}

func (l *List) isRevoked(certificate string) bool {
	return slices.ContainsFunc(l.Revoked,
		func(r Revocation) bool { return r.Certificate == certificate })
}

func describe(who tcp.Principal) string { return who.Role + "/" + who.Name }

// CheckSpec returns an error unless a new token's name, role and options fit together.
func (t *Token) CheckSpec() error {
	switch isDeployer := t.Role == tcp.RoleDeployer; {
	case !slices.Contains(Roles, t.Role):
		return fmt.Errorf("role %.40q: want one of %s", t.Role, strings.Join(Roles, ", "))
	case isDeployer && len(t.Workers) == 0:
		return errors.New("a deployer needs its Workers: add --worker NAME")
	case !isDeployer && len(t.Workers) > 0:
		return fmt.Errorf("the role %s cannot be limited to Workers: leave out --worker, or use "+
			"--role %s", t.Role, tcp.RoleDeployer)
	case t.ShowIDs && t.Role != tcp.RoleReader:
		return fmt.Errorf("IDs are hidden only from readers: leave out --show-ids, or use "+
			"--role %s", tcp.RoleReader)
	case len(t.Workers) > maxWorkers:
		return fmt.Errorf("a token has at most %d Workers", maxWorkers)
	}
	for _, name := range t.Workers {
		if err := plan.CheckScopeEntry(name); err != nil {
			return err
		}
	}
	return secure.CheckName(t.Name)
}

// add adds a token. It may be repeated.
func (l *List) add(t Token, by tcp.Principal, now time.Time) error {
	if l.match(t.ID, t.Hash) != nil {
		return nil
	}
	// The node that admitted the creator may not have heard of its revocation yet. The list of what
	// it has created would then lack this token.
	if err := errors.Join(l.admit(by, now), t.CheckSpec()); err != nil {
		return err
	}
	isValid := func(o Token) bool { return o.FindState(now) == StateValid }
	hasName := func(o Token) bool { return o.Name == t.Name && isValid(o) }
	// After a restore on a new server, the earlier tokens name an authority that is lost.
	isLost := func(o Token) bool { return hasName(o) && !bytes.Equal(o.Authority, t.Authority) }
	if i := slices.IndexFunc(l.Tokens, isLost); i >= 0 {
		l.Tokens = slices.Clone(l.Tokens)
		l.Tokens[i].Revoked = now
	}
	switch {
	case len(t.ID) != 16 || len(t.Hash) != 32 || l.find(t.ID) != nil:
		return errors.New("the request is incomplete")
	case slices.ContainsFunc(l.Tokens, hasName):
		return fmt.Errorf("a valid token has the name %s; choose another name, or revoke that one",
			t.Name)
	case count(l.Tokens, isValid) >= MaxTokens:
		return fmt.Errorf("a cluster has at most %d valid tokens; revoke some", MaxTokens)
	}
	t.Created, t.By, t.ByToken = now, describe(by), by.Token
	l.Tokens = append(slices.Clone(l.Tokens), t)
	if len(l.Tokens)-count(l.Tokens, isValid) > MaxTokens {
		oldest := slices.IndexFunc(l.Tokens, func(o Token) bool { return !isValid(o) })
		l.Tokens = slices.Delete(l.Tokens, oldest, oldest+1)
	}
	return nil
}

func count(all []Token, is func(Token) bool) (n int) {
	for _, t := range all {
		if is(t) {
			n++
		}
	}
	return n
}

// change returns the token with an ID, in a copy of the slice.
func (l *List) change(id string) *Token {
	l.Tokens = slices.Clone(l.Tokens)
	return l.find(id)
}

// use binds a node's token to the first key that uses it. That key may use it again, so that a
// setup which has failed can be repeated.
func (l *List) use(id string, key []byte, now time.Time) error {
	t := l.change(id)
	switch {
	case t == nil:
		return errUnknown
	case t.check(now) != nil:
		return t.check(now)
	case t.Key == nil:
		t.Key, t.Used = key, now
	case !bytes.Equal(t.Key, key):
		return forbid("another server has used the token %s; each needs its own, from `token "+
			"create --role node`", t.Name)
	}
	return nil
}

// reserve notes a store for a deployer's token.
func (l *List) reserve(id, store string) error {
	switch t := l.change(id); {
	case t == nil:
		return errUnknown
	case slices.Contains(t.Stores, store):
	case len(t.Stores) >= MaxStores:
		return forbid("the token %s has begun %d stores before their Workers were deployed; "+
			"deploy first", t.Name, MaxStores)
	default:
		t.Stores = append(slices.Clone(t.Stores), store)
	}
	return nil
}

// Redact returns the list without hashes and keys.
func (l *List) Redact() *List {
	out := &List{l.Revision, append([]Token{}, l.Tokens...), append([]Revocation{}, l.Revoked...)}
	for i := range out.Tokens {
		t := &out.Tokens[i]
		t.Hash = nil
		t.Key = nil
		t.SessionKey = nil
		t.Authority = nil
	}
	return out
}
