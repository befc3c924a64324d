package web

import (
	"testing"

	"github.com/ringfence/ringfence/node/access"
)

func TestEveryRouteHasARule(t *testing.T) {
	served := map[string]access.Guest{}
	for _, route := range gatedRoutes {
		served[route.path] = access.User
	}
	for path := range scriptFiles {
		served[path] = access.Everybody
	}
	for path, want := range served {
		if _, got, ok := access.Route(path); !ok || got != want {
			t.Errorf("the route %s needs a row in access.Routes with the guest %q", path, want)
		}
	}
}
