package web

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A page cannot see why its WebSocket is refused, so the log says it. Strangers cannot fill it.
func TestRefusedSocketsAreLoggedWithinBounds(t *testing.T) {
	for _, c := range []struct {
		name   string
		config Config
		header string
		value  string
		want   []string
	}{
		{"a proxy has changed Host", Config{Open: true}, "Origin", "https://shop.example",
			[]string{"https://shop.example", "127.0.0.1:7423", "Host header", "--web-origin"}},
		{"a proxy before up or dev", Config{Loopback: true}, "Via", "1.1 proxy",
			[]string{"proxy", "Authenticate"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			c.config.Logger = slog.New(slog.NewTextHandler(&log,
				&slog.HandlerOptions{Level: slog.LevelWarn}))
			g, err := newGate(c.config)
			if err != nil {
				t.Fatal(err)
			}
			connect := func(value string) {
				r := httptest.NewRequest("GET", "http://127.0.0.1:7423/v1/objects/Room/a/", nil)
				r.RemoteAddr = "127.0.0.1:1"
				r.Header.Set("Upgrade", "websocket")
				r.Header.Set(c.header, value)
				w := httptest.NewRecorder()
				g.admit(w, r)
				if w.Code != 403 {
					t.Fatalf("%s: %d", c.name, w.Code)
				}
			}
			for range 100 {
				connect(c.value)
			}
			for _, want := range c.want {
				if !strings.Contains(log.String(), want) {
					t.Errorf("%s: the log lacks %q: %s", c.name, want, &log)
				}
			}
			time.Sleep(time.Minute)
			connect(c.value + strings.Repeat("x", 50_000))
			if s := log.String(); strings.Count(s, "\n") != 2 || len(s) > 2000 ||
				!strings.Contains(s, "unlogged=99") {
				t.Errorf("%s: want two short lines that count all refusals: %.3000s", c.name, s)
			}
		})
	}
}
