package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

// TestRefusedOperator checks that an operator hears a refusal of Authorize as such, and that an
// export's cursor is no way around it.
func TestRefusedOperator(t *testing.T) {
	t.Parallel()
	p := probe(t, func(c *Config) {
		c.Authorize = func(_ context.Context, a actor.Access) error {
			if a.Object.Key != "mine" {
				return errors.New("not yours")
			}
			return nil
		}
	})
	n := p.run(t)
	waitServing(t, n)
	cl := dialTo(t, n)
	for _, resume := range []string{`"from":"a"`, `"database":{}`} {
		q := fmt.Appendf(nil, `{"shard":%d,"class":"Counter","key":"mine",
			"after":{"class":"Counter","key":"other",%s}}`,
			n.known.Ring().ShardOf("Counter", "other"), resume)
		b, err := cl.Request(t.Context(), n.Addr(), "export", q)
		if transport.CodeOf(err) != transport.CodeForbidden {
			t.Errorf("an export that resumes another object with %s: %s, %v", resume, b, err)
		}
	}
	for _, path := range []string{"inspect?object=Counter/other", "objects?class=Counter", "tail"} {
		code, body, _ := p.do(t, http.MethodGet, "/v1/admin/"+path)
		if code != http.StatusForbidden {
			t.Errorf("%s: %d %s", path, code, body)
		}
	}
}
