package httpport

import (
	"log/slog"
	"testing"

	"github.com/ringfence/ringfence/node/access"
)

func TestEveryRouteHasARule(t *testing.T) {
	c := Config{Logger: slog.New(slog.DiscardHandler), Operations: map[string]Operation{}}
	for pattern := range c.listRoutes() {
		onlyRedirects := pattern == "GET /{$}" || pattern == "GET /ui"
		if _, _, ok := access.Route(pattern); !ok && !onlyRedirects {
			t.Errorf("the route %s has no row in access.Routes", pattern)
		}
	}
}
