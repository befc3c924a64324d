package wranglerapi

import "github.com/ringfence/ringfence/node/access"

// listUserRoutes returns the endpoints of `wrangler whoami`.
func (s *Server) listUserRoutes() []route {
	return []route{
		{pattern: "GET " + root + "/user/tokens/verify", right: access.Connect,
			answer: func(q *request) (any, error) {
				return map[string]string{"id": q.token.ID, "status": "active"}, nil
			}},
	}
}
