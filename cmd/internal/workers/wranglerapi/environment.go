package wranglerapi

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/vault"
)

// noteEnvironment stores the environment that a Worker's tags name. Wrangler sends them between
// the code and the email addresses, and each request may reach another node.
func (s *Server) noteEnvironment(q *request, tags []string) error {
	if _, err := s.readDeployed(q); err != nil { // no undeploy would delete the entry
		return err
	}

	var value []byte
	isTop := slices.Contains(tags, "cf:service="+q.worker)
	for _, tag := range tags {
		env, ok := strings.CutPrefix(tag, "cf:environment=")
		if ok && !isTop && !plan.IsProduction(env) {
			value = fmt.Appendf(nil, "%.64s", env)
		}
	}
	return s.Vault.Put(q.Context(), vault.EnvironmentKey(q.worker), value)
}

// secondaryEnvironment returns the environment of a request's Worker, or "" if that is production
// or unknown.
func (s *Server) secondaryEnvironment(q *request) (string, error) {
	e, err := s.Vault.GetLatest(q.Context(), vault.EnvironmentKey(q.worker))
	if err != nil || e == nil {
		return "", err
	}
	return string(e.Value), nil
}
