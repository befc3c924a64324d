package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/httpport"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/ring/util/duration"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
)

// tokenSource is a Tokens that also answers the requests of the command token.
type tokenSource interface {
	Requests() map[string]func(context.Context, []byte) ([]byte, error)
}

var _ tokenSource = (*tokens.Service)(nil)

// ownTokens implements ops.Sender. It passes on the caller, who counts as a token's creator.
type ownTokens struct{ source httpport.Tokens }

func (o ownTokens) Request(ctx context.Context, _, name string, body []byte) ([]byte, error) {
	s, ok := o.source.(tokenSource)
	if !ok {
		return nil, transport.Refuse(transport.CodeOther, "this node has no tokens")
	}

	b, err := s.Requests()[name](ctx, body)
	if _, isAnswer := transport.Answer(err); err != nil && !isAnswer {
		// As over the network. Any other error counts as a lost request, and is tried again.
		err = transport.Refuse(transport.CodeOther, "%v", err)
	}
	return b, err
}

// tokenOperations are the command token, for the console. Only HTTP serves them.
func (a *Admin) tokenOperations() map[string]httpport.Operation {
	return map[string]httpport.Operation{
		"token-list":   {Answer: forAdminToken(withoutBody(a.listTokens))},
		"token-create": {Changes: true, Answer: forAdminToken(inJSON(a.createToken))},
		"token-revoke": {Changes: true, Answer: forAdminToken(inJSON(a.revokeToken))},
	}
}

// forAdminToken admits only those who could run the command. Being on this machine, or knowing the
// token of --admin-token-file, must not buy a certificate, or the cluster's keys.
func forAdminToken(answer func(context.Context, []byte) ([]byte, error)) func(context.Context,
	[]byte) ([]byte, error) {
	return func(ctx context.Context, body []byte) ([]byte, error) {
		if who := access.FindPeer(ctx); who.Name == "" || !access.Change.Allows(who.Role) {
			return nil, transport.Refuse(transport.CodeForbidden, "cannot use tokens: that needs "+
				"an admin's token from `setup` or `token create`; log in with one")
		}
		return answer(ctx, body)
	}
}

// listedToken is a token as `token list` shows it.
type listedToken struct {
	tokens.Token
	State string `json:"state"`
}

func (a *Admin) listTokens(ctx context.Context) (map[string][]listedToken, error) {
	l, err := tokens.Read(ctx, ownTokens{a.cfg.Tokens}, []string{a.cfg.Addr})
	if err != nil {
		return nil, err
	}

	listed := []listedToken{}
	for _, t := range slices.Backward(l.Tokens) {
		listed = append(listed, listedToken{t, t.FindState(time.Now())})
	}
	return map[string][]listedToken{"tokens": listed}, nil
}

// tokenRequest is the body of "token-create".
type tokenRequest struct {
	Name    string   `json:"name"`
	Role    string   `json:"role"`
	Workers []string `json:"workers"`
	Expires string   `json:"expires"` // an age, or never
	ShowIDs bool     `json:"show_ids"`
}

// newToken is its response, as that of `token create --json`.
type newToken struct {
	*tokens.Token
	Secret  string `json:"token"`
	Address string `json:"address"`
}

func (a *Admin) createToken(ctx context.Context, q *tokenRequest) (*newToken, error) {
	spec := tokens.Spec{Name: q.Name, Role: q.Role, ShowIDs: q.ShowIDs,
		Workers: slices.Compact(slices.Sorted(slices.Values(q.Workers)))}
	if expires := strings.ToLower(strings.TrimSpace(q.Expires)); expires != "never" {
		life, err := duration.Parse(expires)
		if err != nil || life < time.Second {
			return nil, fmt.Errorf("cannot create the token: expires is %.20q; want a time such "+
				"as 12h or 30d, or never", q.Expires)
		}
		spec.Life = life
	}

	secret, t, err := tokens.Create(ctx, ownTokens{a.cfg.Tokens}, []string{a.cfg.Addr}, spec)
	if err != nil {
		return nil, err
	}
	return &newToken{t, secret.Reveal(), secret.Addr}, nil
}

type revocation struct {
	Name string `json:"name"` // or an ID, or the token itself
}

func (a *Admin) revokeToken(ctx context.Context, q *revocation) (*tokens.Revoked, error) {
	name := strings.TrimSpace(q.Name)
	if t, err := secure.ParseAccessToken(name); err == nil {
		name = t.ID()
	} else if strings.HasPrefix(name, secure.AccessTokenPrefix) && len(name) > 63 {
		return nil, errors.New("cannot revoke it: the token is damaged; give its name")
	}
	return tokens.Revoke(ctx, ownTokens{a.cfg.Tokens}, []string{a.cfg.Addr}, name)
}
