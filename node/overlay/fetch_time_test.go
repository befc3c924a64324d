//go:build slow

package overlay_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
)

// link delays each request for a page of an export.
type link struct {
	ops.Sender
	delay time.Duration
}

func (l link) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	if name != "export" {
		return l.Sender.Request(ctx, to, name, body)
	}
	select {
	case <-time.After(l.delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return l.Sender.Request(ctx, to, name, body)
}

// TestFetchOverASlowLink: a copy takes as long as it needs, but ends if it makes no progress.
func TestFetchOverASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := nodetest.Start(t, 1, stock.Map()).Client()
		object := cl.Object("Map", "m")
		put := func(key string, value any) {
			if err := object.Call(t.Context(), "Put", map[string]any{key: value}, nil); err != nil {
				t.Fatal(err)
			}
		}
		const entries = 5 // more than one page
		for i := range entries {
			put(fmt.Sprint(i), bytes.Repeat([]byte("x"), 1<<20))
		}
		for _, c := range []struct {
			name string
			link link
			want string // in the error
		}{
			{"slow", link{delay: 20 * time.Second}, ""},
			{"silent", link{delay: time.Hour}, "deadline exceeded"},
		} {
			o := overlay.Of(cl, overlay.Config{}, 0)
			c.link.Sender = cl
			o.SendThrough(c.link)
			keys, began := 0, time.Now()
			err := o.Fetch(t.Context(), object.ID(), func(c *host.Content) error {
				keys += len(c.Items)
				return nil
			})
			switch took := time.Since(began); {
			case c.want == "" && (err != nil || keys != entries):
				t.Errorf("%s: got %d keys, %v; want %d", c.name, keys, err, entries)
			case c.want != "" && (!errors.Is(err, actor.ErrUnreachable) ||
				!strings.Contains(err.Error(), c.want) || took > time.Minute):
				t.Errorf("%s: got %v after %v; want %q within a minute", c.name, err, took, c.want)
			}
		}
	})
}
