package web

import (
	"context"
	"net/http"
	"net/netip"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

func TestVisitorsCannotSendTheEdgesHeadersToAWorkersObject(t *testing.T) {
	inHall(t, func(w *world, h *hall) {
		w.h.Classes = classes()
		w.h.open = func(ctx context.Context, id actor.ID, r subscription.Open,
			deliver func(*subscription.Action)) (events, error) {
			r.Name = http.Header(r.Header).Get("CF-IPCountry")
			return h.open(ctx, id, r, deliver)
		}
		wantGreeting := func(class, want string) {
			t.Helper()
			c, _, err := w.connect("/v1/objects/"+class+"/a/", "CF-IPCountry: DE")
			if err != nil {
				t.Fatal(err)
			}
			defer c.CloseNow()
			if got := w.read(c); got != want {
				t.Errorf("%s with the proxies %v: got %q", class, w.h.edge.Proxies, got)
			}
		}
		wantGreeting("Room", "hello ")
		w.h.edge.Proxies = []netip.Prefix{netip.MustParsePrefix("10.9.0.0/16")}
		wantGreeting("Room", "hello ")
		wantGreeting("Desk", "hello DE") // a class in Go
		w.h.edge.Proxies = []netip.Prefix{netip.MustParsePrefix("10.1.0.2/32")}
		wantGreeting("Room", "hello ")
		w.h.edge.ProxyHeaders = []string{"cf-ipcountry"}
		wantGreeting("Room", "hello DE")
	})
}
