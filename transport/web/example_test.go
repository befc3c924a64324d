package web_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

func ExampleNewHandler() {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	cfg := node.Config{Data: dir, Listen: "127.0.0.1:0", Shards: 4,
		Logger: slog.New(slog.DiscardHandler)}

	classes := []actor.Class{stock.Counter()}
	use := func(ctx context.Context, c *client.Client) error {
		h, err := web.NewHandler(web.Config{Client: c, Loopback: true})
		if err != nil {
			return err
		}
		server := httptest.NewServer(h)
		defer server.Close()
		url := server.URL + "/v1/objects/Counter/visits/Increment"
		res, err := http.Post(url, "application/json", strings.NewReader("5"))
		if err != nil {
			return err
		}
		defer res.Body.Close()
		_, err = io.Copy(os.Stdout, res.Body)
		return err
	}
	if err := node.With(context.Background(), cfg, classes, use); err != nil {
		fmt.Println(err)
	}
	// Output: 5
}
