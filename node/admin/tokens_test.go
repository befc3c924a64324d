package admin

import (
	"context"
	"errors"
	"testing"

	"github.com/ringfence/ringfence/node/admin/internal/httpport"
)

// refusingTokens counts the revocations that it refuses.
type refusingTokens struct {
	httpport.Tokens
	count int
}

func (r *refusingTokens) Requests() map[string]func(context.Context, []byte) ([]byte, error) {
	return map[string]func(context.Context, []byte) ([]byte, error){
		"token.revoke": func(context.Context, []byte) ([]byte, error) {
			r.count++
			if r.count > 1 {
				return []byte("{}"), nil
			}
			return nil, errors.New("no token has that name")
		}}
}

func TestRefusalOfATokenIsNotTriedAgain(t *testing.T) {
	source := new(refusingTokens)
	a := &Admin{cfg: Config{Tokens: source}}
	if _, err := a.revokeToken(t.Context(), &revocation{"nobody"}); err == nil {
		t.Errorf("it was tried %d times", source.count)
	}
}
