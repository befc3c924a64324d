package bench_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

type mirror struct{}

func (*mirror) Echo(_ context.Context, v any) (any, error) { return v, nil }

// BenchmarkGrowth measures a call over HTTP at a usual size, and at ten times that size. The cost
// should grow no faster than the size.
func BenchmarkGrowth(b *testing.B) {
	open := func(context.Context, *actor.State) (*mirror, error) { return new(mirror), nil }
	cfg := node.Config{Data: b.TempDir(), Listen: "127.0.0.1:0",
		Logger: slog.New(slog.DiscardHandler)}
	classes := []actor.Class{actor.Define("Mirror", open)}
	err := node.With(b.Context(), cfg, classes, func(_ context.Context, c *client.Client) error {
		h, err := web.NewHandler(web.Config{Client: c, Loopback: true})
		if err != nil {
			return err
		}
		server := httptest.NewServer(h)
		defer server.Close()
		url, repeat := server.URL+"/v1/objects/Mirror/a/Echo", strings.Repeat
		for _, n := range []int{1, 10} {
			for _, size := range []struct{ name, body, cookie string }{
				{"text", `"` + repeat("x", n*100_000) + `"`, ""},
				{"items", "[" + repeat(`{"a":1},`, n*500) + "1]", ""},
				{"nesting", repeat("[", n*6) + repeat("]", n*6), ""},
				{"header", "1", repeat("a=b; ", n*1000)},
			} {
				b.Run(fmt.Sprint(size.name, "/x", n), func(b *testing.B) {
					for b.Loop() {
						echo(b, url, size.body, size.cookie)
					}
				})
			}
		}
		return nil
	})
	if err != nil {
		b.Fatal(err)
	}
}

func echo(b *testing.B, url, body, cookie string) {
	r, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		b.Fatal(err)
	}
	r.Header.Set("Cookie", cookie)
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		b.Fatal(err)
	}
	defer res.Body.Close()
	if _, err := io.Copy(io.Discard, res.Body); err != nil || res.StatusCode != http.StatusOK {
		b.Fatal(res.Status, err)
	}
}
