package control

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/access"
)

func TestEveryRequestHasARule(t *testing.T) {
	for name := range requestHandlers {
		original, forwarded := strings.CutPrefix(name, passed)
		if _, ok := access.Requests[original]; !ok {
			t.Errorf("the request %q has no row in access.Requests", original)
		}
		if forwarded && access.Request(name) != access.Member {
			t.Errorf("the forwarded request %q is not restricted to members", name)
		}
	}
}
