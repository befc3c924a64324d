//go:build slow

package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

func TestLimited(t *testing.T) {
	cfg := node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0"}
	err := node.With(t.Context(), cfg, []actor.Class{stock.RateLimiter()},
		func(_ context.Context, c *client.Client) error {
			service := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				_, _ = io.WriteString(w, "served")
			})
			proxy := httptest.NewServer(limited(c, service))
			defer proxy.Close()
			for _, key := range []string{"ann", "ben", strings.Repeat("long", 500)} {
				served, refused := 0, 0
				for refused == 0 && served < 1000 {
					r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, proxy.URL,
						nil)
					if err != nil {
						return err
					}
					r.Header.Set("X-API-Key", key)
					res, err := http.DefaultClient.Do(r)
					if err != nil {
						return err
					}
					res.Body.Close()
					if res.StatusCode == http.StatusTooManyRequests &&
						res.Header.Get("Retry-After") != "" {
						refused++
					} else {
						served++
					}
				}
				if served < burst || refused == 0 {
					t.Errorf("%s: %d requests were served before one was refused", key, served)
				}
			}
			return nil
		})
	if err != nil {
		t.Error(err)
	}
}
