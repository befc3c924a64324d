package wranglerapi

import (
	"strings"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/tokens"
)

// listUserRoutes returns the endpoints of `wrangler whoami`. Wrangler also asks for the accounts if
// no ID is set, and after each refusal of a token.
func (s *Server) listUserRoutes() []route {
	return []route{
		{pattern: "GET " + root + "/user/tokens/verify", right: access.Connect,
			answer: func(q *request) (any, error) {
				return map[string]string{"id": q.token.ID, "status": "active"}, nil
			}},
		{pattern: "GET " + root + "/user", right: access.Connect,
			answer: func(q *request) (any, error) { // Wrangler shows no other field
				return map[string]string{"id": q.token.ID, "email": describeToken(q.token)}, nil
			}},
		{pattern: "GET " + root + "/accounts", right: access.Connect,
			answer: func(q *request) (any, error) { return []any{describeAccount(q)}, nil }},
		{pattern: "GET " + root + "/memberships", right: access.Connect,
			answer: func(q *request) (any, error) {
				return []any{map[string]any{"account": describeAccount(q), "status": "accepted",
					"roles": []string{q.token.Role}}}, nil
			}},
	}
}

func describeToken(t *tokens.Token) string {
	text := t.Role + "/" + t.Name
	if len(t.Workers) > 0 {
		text += " (for " + strings.Join(t.Workers, ", ") + ")"
	}
	return text
}

func describeAccount(q *request) map[string]string {
	return map[string]string{"id": strings.Repeat("0", 32), "name": "Ringfence at " + q.Host}
}
