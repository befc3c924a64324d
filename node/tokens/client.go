package tokens

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
)

// Spec describes a new token.
type Spec struct {
	Name    string        `json:"name"`
	Role    string        `json:"role"`
	Workers []string      `json:"workers,omitempty"`
	Life    time.Duration `json:"life"` // 0: it never expires
	ShowIDs bool          `json:"show_ids,omitempty"`
}

// Create adds a token to the cluster, at the first of the servers that answers. The token has the
// address that this node suggests, or else that server.
func Create(ctx context.Context, s ops.Sender, servers []string,
	spec Spec) (*secure.AccessToken, *Token, error) {
	secret := secure.NewAccessToken()
	r, server, err := ask[createResponse](ctx, s, servers, requestCreate,
		createRequest{spec, secret.ID(), secret.Hash()})
	if err != nil {
		return nil, nil, fmt.Errorf("cannot create the token: %w", err)
	}

	secret.Addr = cmp.Or(r.Addr, server)
	copy(secret.Fingerprint[:], r.Fingerprint)
	return secret, &r.Token, nil
}

// Read returns the list, without hashes and keys.
func Read(ctx context.Context, s ops.Sender, servers []string) (*List, error) {
	l, _, err := ask[List](ctx, s, servers, requestList, struct{}{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the tokens: %w", err)
	}
	return l, nil
}

// Revoke ends the tokens with a name or an ID, or the certificates and tokens with a ROLE/NAME.
func Revoke(ctx context.Context, s ops.Sender, servers []string, name string) (*Revoked, error) {
	r, _, err := ask[Revoked](ctx, s, servers, requestRevoke, revokeRequest{name})
	if err != nil {
		return nil, fmt.Errorf("cannot revoke it: %w", err)
	}
	return r, nil
}

func ask[A any](ctx context.Context, s ops.Sender, servers []string, name string,
	q any) (_ *A, server string, _ error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, "", err
	}
	var b []byte
	err = transport.Retry(ctx, func() []string { return servers },
		func(ctx context.Context, to string) (err error) {
			server = to
			b, err = s.Request(ctx, to, name, body)
			return err
		})
	if err != nil {
		return nil, "", err
	}
	answer := new(A)
	return answer, server, json.Unmarshal(b, answer)
}
